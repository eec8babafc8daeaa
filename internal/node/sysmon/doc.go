// Package sysmon saves CPU time by making the Go runtime's monitor thread, sysmon, wake less often (ADR 0009). It needs
// no privileges and is independent of the rest of Assay.
package sysmon
