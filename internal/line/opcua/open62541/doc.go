// Package open62541 implements ua.Server, an OPC UA server, with the C library open62541 1.4. It requires the build tag
// opcua; see scripts/opcua.sh. It is independent of Assay's node API.
//
// Go and C exchange values in OPC UA's binary encoding, so Go never retains the library's memory. ADR 0130 explains how
// method calls and logins are answered asynchronously.
package open62541
