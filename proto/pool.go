package proto

import (
	"math/bits"
	"sync"

	"google.golang.org/grpc/mem"

	"github.com/assay-vision/assay/inspection"
)

// Buffers are pooled in size classes: powers of two from 256 B to 64 MiB, a node's default frame limit. gRPC's own
// pools stop at 1 MiB and zero every buffer, which costs an extra pass over a large frame. The constants are exponents
// of two.
const (
	smallestBuffer = 8
	largestBuffer  = 26
)

// bufferPool is a mem.BufferPool. What its buffers hold is undefined: gRPC fills each before anybody reads it.
type bufferPool struct {
	tiers [largestBuffer - smallestBuffer + 1]sync.Pool // of *[]byte with a capacity of 1 << (smallestBuffer + i)
}

// sizeClass returns the index of the smallest class that holds n bytes. It may be beyond the largest class.
func tier(n int) int {
	return max(bits.Len(uint(max(n, 1)-1)), smallestBuffer) - smallestBuffer
}

// Get implements mem.BufferPool.
func (p *bufferPool) Get(n int) *[]byte {
	t := tier(n)
	if t >= len(p.tiers) {
		b := make([]byte, n)
		return &b
	}
	if b, ok := p.tiers[t].Get().(*[]byte); ok {
		*b = (*b)[:n]
		return b
	}
	b := make([]byte, n, 1<<(smallestBuffer+t))
	return &b
}

// Put implements mem.BufferPool. Only buffers of exactly a class's capacity are kept.
func (p *bufferPool) Put(b *[]byte) {
	c := cap(*b)
	if t := tier(c); t < len(p.tiers) && c == 1<<(smallestBuffer+t) {
		p.tiers[t].Put(b)
	}
}

// join copies an image's fragments into one contiguous buffer for checksum, decoder and disk. The buffer returns to the
// pool when its last reference is released.
func (p *bufferPool) join(data mem.BufferSlice, s span) *inspection.Buffer {
	b := p.Get(s.size)
	start, at := s.start, 0
	for _, piece := range data {
		if at == s.size {
			break
		}
		if start >= piece.Len() {
			start -= piece.Len()
			continue
		}
		at += copy((*b)[at:], piece.ReadOnlyData()[start:])
		start = 0
	}
	return inspection.NewBuffer(func() { p.Put(b) }, *b)
}
