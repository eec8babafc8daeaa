// Package crash finds panics and data races in a log. A node recovers from most panics and keeps running, so a test can
// pass although its node has panicked. The test harnesses therefore search the log of each node.
package crash

import "regexp"

// A recovered panic is always logged with its stack. web/e2e/support/program.ts and scripts/child_node.py use the same
// pattern.
var report = regexp.MustCompile(`goroutine \d+ [^[\n]*\[running|WARNING: DATA RACE`)

// InLog reports whether a log contains the stack of a panic, or a report of the race detector.
func InLog(log string) bool { return report.MatchString(log) }
