// Package shm passes large raw images through shared memory, from a camera client to a node on the same Linux host. It
// only transports images, and does not interpret them. See ADR 0003.
//
// gRPC cannot pass file descriptors, so the node listens on a second Unix socket. Each connection to that socket has a
// pool of numbered buffers, called slots. The protocol is:
//
//  1. The node sends the pool's ID, which is 16 random bytes.
//  2. The client sends a one-byte slot number, with a sealed memfd (SCM_RIGHTS).
//  3. The node maps the memfd, and sends 'M' and the slot number.
//  4. The client sends a Frame over gRPC, giving the pool, slot and image size.
//  5. The node releases the slot by sending 'R' and the slot number. The client may now overwrite or replace the slot.
//
// The node closes the connection if it refuses a memfd. The client must never overwrite an unreleased slot, because the
// node may still be reading it even after the connection has ended.
package shm

import "strings"

const (
	// MinBytes is the minimum size of an image that is sent through shared memory. Smaller images are cheap enough to
	// send over gRPC.
	MinBytes = 512 << 10

	// maxSlots is the maximum number of shared buffers per stream. A buffer stays in use after its frame is answered,
	// until the image is on disk. So maxSlots is twice the credits with which a stream starts. Further images
	// are sent over gRPC.
	maxSlots = 16
	maxPools = 1024

	poolIDBytes = 16
	msgMapped   = 'M'
	msgReleased = 'R'
)

// SocketPath returns the path of the shared-memory socket that belongs to a node's gRPC socket.
func SocketPath(grpcSocket string) string { return grpcSocket + ".shm" }

// unixPath returns the path in a gRPC target of the form unix:PATH or unix://PATH.
func unixPath(target string) (string, bool) {
	path, ok := strings.CutPrefix(target, "unix:")
	return strings.TrimPrefix(path, "//"), ok
}
