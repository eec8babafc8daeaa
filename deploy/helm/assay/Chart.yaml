apiVersion: v2
name: assay
description: Assay nodes for automated visual inspection
version: 0.5.0
appVersion: "0.5.0"
