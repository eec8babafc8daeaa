// Package open62541 implements ua.Server with the library open62541 1.4. It needs the build tag opcua: see
// scripts/opcua.sh. It knows nothing of Assay's nodes.
//
// Go and C exchange values in the binary encoding of OPC UA, so Go never holds the library's memory. ADR 0090 explains
// how methods and logins are answered later without blocking.
package open62541
