// Package catalog decides which recipe revision and which model version judge a frame.
//
// It serves the plant's active recipe revisions (catalog.go, load.go), checks and submits changes that come from
// callers (changes.go) and from the node's files (files.go), activates and rolls back model versions (versions.go),
// applies activations made at other nodes (follow.go) and reports the state of all this (status.go).
//
// Each change is a draft (drafts.go, effects.go, rollback.go), and is released in one way, past a gate (release.go).
//
// It runs no model and does not know the cluster or the configuration file.
package catalog
