//go:build !linux

package postgres

import "syscall"

// setAckTimeout has no socket option here. The timeout of a round trip ends the wait.
func setAckTimeout(string, string, syscall.RawConn) error { return nil }
