//go:build !linux

package postgres

import "syscall"

// limitSilence has no socket option here. The timeout of a round trip ends the wait.
func limitSilence(string, string, syscall.RawConn) error { return nil }
