// Package httpjson serves gRPC calls as JSON over HTTP, on the routes that their google.api.http options name.
// Handlers that are written by hand use its readers and writers too.
//
// It does not authenticate or limit requests: package server has done that before a body is read.
package httpjson
