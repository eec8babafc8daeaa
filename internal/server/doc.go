// Package server is a node's network front end. It listens for gRPC and HTTP, authenticates and authorises each call,
// enforces per-caller quotas, and wires the services together.
//
// The services are in sub-packages. Package ingest receives camera frames, api serves the MES, the command line and the
// console, and oip serves the Open Inference Protocol. Optional features mount their own services through api.Feature.
//
// Only package node imports this package.
package server
