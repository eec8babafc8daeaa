// Package apierror maps errors to what a client receives: a gRPC code, an HTTP status and a message that names no
// path or address. It knows no service.
package apierror
