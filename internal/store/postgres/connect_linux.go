package postgres

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"
)

// limitSilence covers what keep-alives do not: a socket with data that was sent and never acknowledged.
func limitSilence(network, _ string, c syscall.RawConn) error {
	if network == "unix" {
		return nil
	}
	var refused error
	err := c.Control(func(fd uintptr) {
		refused = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(silenceLimit.Milliseconds()))
	})
	return errors.Join(err, refused)
}
