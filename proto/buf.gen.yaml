# `make generate`. The plugins are built from scripts/tools/go.mod, so what they generate depends on nothing outside the tree.
version: v2
plugins:
  - local: [go, tool, -modfile=../scripts/tools/go.mod, protoc-gen-go]
    out: .
    opt: paths=source_relative
  - local: [go, tool, -modfile=../scripts/tools/go.mod, protoc-gen-go-grpc]
    out: .
    opt: paths=source_relative
inputs:
  - directory: .
    exclude_paths: [assay/rest, third_party/google]
