// Package server is a node's network front end. It listens for gRPC and HTTP, authenticates and authorizes each call,
// limits what a caller may use, and wires the services together.
//
// The services are in sub-packages, and each holds only its own dependencies: ingest takes frames, api serves the MES,
// the command line and the review station, and oip serves the Open Inference Protocol.
//
// Features mount their own services: see api.Feature. No package but node imports server (ADR 0040).
package server
