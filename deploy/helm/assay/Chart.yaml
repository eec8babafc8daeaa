apiVersion: v2
name: assay
description: Assay nodes for automated visual inspection
version: 0.6.0
appVersion: "0.6.0"
