// Package certs manages a node's server certificate and the client certificates of its callers. It creates a CA and a
// certificate if the plant supplies none, and reloads the plant's files when they are renewed. It does not know
// listeners or calls.
//
// Its folder holds ca.pem (the CA with its private key), node.pem (the node's certificate with its key) and issued.json
// (the certificates that this CA issued). Each file is replaced atomically.
package certs
