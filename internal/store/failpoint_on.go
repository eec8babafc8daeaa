//go:build assay_failpoint

package store

import "os"

// omitted reports whether ASSAY_OMIT_RULE leaves out a part of the interlock's rule. Fault injection must then find a
// false yes, which shows that it can.
func omitted(rule string) bool { return os.Getenv("ASSAY_OMIT_RULE") == rule }
