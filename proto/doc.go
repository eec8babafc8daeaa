// Package proto defines the wire format: the .proto files under assay/v1, the generated Go, a codec that assembles each
// image once in pooled memory, and conversions between messages and the types of package inspection. It also holds
// the OpenAPI description of the HTTP API.
//
// It does not authenticate or validate. An unknown enum number becomes the safe zero value; other checks are up to the
// caller.
package proto
