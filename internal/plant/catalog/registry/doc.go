// Package registry keeps a node's model files in sync with the rest of the plant (ADR 0062).
//
// The database records, as revisions, which model versions exist and which are active (revision.go). It does not
// contain the files. Each node keeps its own copy of every version, and fetches missing files by digest from another
// node or from the S3 bucket (fetch.go, bucket.go).
//
// A version is either uploaded (change.go) or "found", which means that it is in models.dir or is bundled with Assay
// (found.go).
//
// The package does not run models and is independent of recipes.
package registry
