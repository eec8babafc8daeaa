//go:build !assay_failpoint

package store

// omitted is where a test build leaves out a part of the interlock's rule; this build cannot. See ADR 0006.
func omitted(string) bool { return false }

// migrationsDir is where a test build finds other migrations; this build has only its own.
func migrationsDir() string { return "" }
