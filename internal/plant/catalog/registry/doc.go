// Package registry keeps a node's model versions those of the plant (ADR 0013). Which versions exist, and which one is
// active, are revisions in the database (revision.go). The files are not in the database: the node keeps a copy of each
// version, and fetches what it lacks by digest from another node or the bucket (fetch.go, bucket.go).
//
// A version comes to the plant by an upload (change.go), or from models.dir and the bundled models (found.go).
//
// The package loads no model, and knows no recipe.
package registry
