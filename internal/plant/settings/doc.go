// Package settings holds the plant's settings on one node: parts, arming, alarms, delivery, stats, retention and sso.
// Each section is a series of revisions in a revisions.Log, so all nodes of a database have the same values (ADR 0062).
//
// A change comes from the API (change.go) or from the node's own configuration file (file.go). The package does not
// know who uses the values: package node hands them to the store, the outbox and the others.
package settings
