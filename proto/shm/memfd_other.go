//go:build !linux

package shm

import (
	"errors"
	"net"
)

var errNeedsLinux = errors.New("shared memory needs Linux")

func sendSlot(*net.UnixConn, byte, int) ([]byte, error) { return nil, errNeedsLinux }
func receiveSlot(*net.UnixConn, int) (byte, []byte, error) {
	return 0, nil, errNeedsLinux
}
func unmap([]byte) {}
