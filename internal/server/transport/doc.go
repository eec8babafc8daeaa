// Package transport holds what all services need of gRPC and HTTP: a router, the shutdown signal, and a few helpers. It
// knows no service.
package transport
