//go:build !assay_failpoint

package store

// omitted reports whether the named safety check is switched off, which is never the case in production. Test builds
// with the tag assay_failpoint can switch a check off. See ADR 0001.
func omitted(string) bool { return false }

// migrationsDir always returns "" in production builds, which use only the embedded migrations.
func migrationsDir() string { return "" }
