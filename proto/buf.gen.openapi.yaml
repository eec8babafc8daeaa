# `make generate`: openapi.yaml. The plugin runs in scripts/tools.
version: v2
plugins:
  - local: [go, -C, ../scripts/tools, run, ./protoc-gen-assay-openapi]
    out: .
    opt: overlay=../../proto/assay/rest/v1/overlay.yaml
    strategy: all
inputs:
  - directory: .
    paths: [assay]
