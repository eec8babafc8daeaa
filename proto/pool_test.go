package proto

import (
	"testing"

	"google.golang.org/grpc/mem"
)

var _ mem.BufferPool = (*bufferPool)(nil)

func TestBufferPoolReturnsRequestedLength(t *testing.T) {
	var p bufferPool
	for _, n := range []int{0, 1, 255, 256, 257, 1 << 14, 1<<14 + 1, 1 << 26, 1<<26 + 1} {
		b := p.Get(n)
		if len(*b) != n {
			t.Errorf("asked for %d bytes, got %d", n, len(*b))
		}
		whole := cap(*b)
		*b = (*b)[:n/2] // Shorten the buffer before returning it, as gRPC does.
		p.Put(b)
		if again := p.Get(n); len(*again) != n || cap(*again) < whole && n <= 1<<maxBufferLog2 {
			t.Errorf("asked again for %d bytes, got %d with room for %d, want room for %d",
				n, len(*again), cap(*again), whole)
		}
	}
}

// Put may be given buffers that did not come from the pool. The pool must never hand out such a buffer for a size that
// it cannot hold.
func TestBufferPoolDropsForeignBuffers(t *testing.T) {
	var p bufferPool
	for _, c := range []int{0, 1, 300, 1<<14 + 1, 1 << 26} {
		b := make([]byte, c)
		p.Put(&b)
	}
	for _, n := range []int{1, 300, 512, 1 << 14, 1 << 15, 1<<14 + 1} {
		if b := p.Get(n); len(*b) != n || cap(*b) != classSize(sizeClass(n)) {
			t.Errorf("asked for %d bytes, got %d with room for %d", n, len(*b), cap(*b))
		}
	}
}

func TestBufferPoolWastesAtMostAQuarter(t *testing.T) {
	var p bufferPool
	for _, n := range []int{256, 257, 321, 511, 256 * 256 * 3, 1<<20 + 1, 2448 * 2048} {
		if got := cap(*p.Get(n)); got > n+n/4 {
			t.Errorf("asked for %d bytes, got room for %d", n, got)
		}
	}
}
