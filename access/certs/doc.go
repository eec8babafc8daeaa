// Package certs keeps the certificates of a node: those that the node shows, and those by which callers prove who they
// are. It makes a CA and a certificate where the plant brings none, and takes the plant's own files as they are
// renewed. It knows no listener and no call.
//
// Its folder holds ca.pem (the CA with its private key), node.pem (the node's certificate with its key) and issued.json
// (who got a certificate of this CA). Each file is replaced as a whole.
package certs
