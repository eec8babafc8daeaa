// Package api implements the services of assay.v1 that the MES, the command line and the review station call.
// A service is a struct of its dependencies, which are required unless their comment says what
// nil means. Its Register method adds it to a server, which also serves the routes that its calls declare.
// A unary handler returns plain errors: the server turns them into gRPC or HTTP codes.
//
// A Feature has its handlers in its own package. They use the Host and the helpers that this package exports.
//
// A service embeds the generated Unsafe interface instead of the Unimplemented struct, so that a missing or misnamed
// handler does not compile.
//
// The services validate requests and confine them to the caller's lines. They do not authenticate or limit calls:
// package server has done that before.
package api
