//go:build assay_failpoint

package store

import "os"

// omitted reports whether ASSAY_OMIT_RULE leaves out a part of the interlock's rule. Fault injection must then find a
// false yes, which shows that it can.
func omitted(rule string) bool { return os.Getenv("ASSAY_OMIT_RULE") == rule }

// migrationsDir returns ASSAY_MIGRATIONS, a folder that replaces migrations/postgres. It makes this the next release.
func migrationsDir() string { return os.Getenv("ASSAY_MIGRATIONS") }
