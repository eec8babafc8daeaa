apiVersion: v2
name: assay
description: Assay nodes for automated visual inspection
version: 0.7.0
appVersion: "0.7.0"
