//go:build !linux

package gvtest

import (
	"net"
	"testing"
)

func isolated() bool { return false }

// Isolate skips the test: network namespaces need Linux.
func Isolate(t *testing.T) bool {
	t.Skip("network namespaces need Linux")
	return false
}

func listenUDP(address *net.UDPAddr) (*net.UDPConn, error) {
	return net.ListenUDP("udp4", address)
}
