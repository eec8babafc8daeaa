apiVersion: v2
name: assay
description: One Assay node for automated visual inspection
version: 0.1.0
appVersion: "0.1.0"
