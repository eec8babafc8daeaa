package proto

import _ "embed" // for OpenAPI

// OpenAPI is the description of a node's HTTP API, as YAML. `make generate` makes it from assay/rest/v1.
//
//go:embed openapi.yaml
var OpenAPI string
