// Package revisions holds the plant's configuration on one node: recipes, model versions, their activations, and
// settings. The database says which revision of each is active (ADR 0062).
//
// A [Log] follows the database, keeps a copy of every revision on the node's disk, and writes back what the database
// has lost (log.go, copy.go). A file is one way to submit a change (file.go).
//
// The package does not know what a revision means. Its callers check a change before they submit it.
package revisions
