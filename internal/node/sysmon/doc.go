// Package sysmon makes the Go runtime's monitor thread, sysmon, wake less often (ADR 0012). It needs no privilege. It
// knows nothing of Assay.
package sysmon
