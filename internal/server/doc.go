// Package server is a node's API: gRPC for cameras, the MES and the command line, and HTTP for REST, probes, metrics
// and images. It authenticates and validates requests, resolves each frame's recipe once, passes the job to package
// custody, and maps errors to status codes.
//
// It does not judge, enforce deadlines or record. It reaches the packages that do through the interfaces in deps.go,
// which package node supplies.
//
// The server declares no records of its own. A record that goes to the wire is a domain type: one of package
// inspection, or of package access if it describes a credential. So no package but node imports server (ADR 0040).
package server
