package proto

import (
	"math/bits"
	"sync"

	"google.golang.org/grpc/mem"

	"github.com/assay-vision/assay/inspection"
)

// These constants are the base-2 logarithms of the smallest and largest pooled buffer sizes: 256 B and 64 MiB. The
// latter is a node's default limit for a frame. gRPC's own pools are unsuitable for large frames, because they stop at
// 1 MiB and zero every buffer.
const (
	minBufferLog2 = 8
	maxBufferLog2 = 26
)

// classesPerDoubling is the number of buffer sizes from one power of two to the next. With powers of two alone, images
// could occupy twice the memory that the node counts for them. With four sizes, the excess is at most a quarter.
const classesPerDoubling = 4

// bufferPool is a mem.BufferPool that does not zero its buffers, because gRPC fills each buffer before it is read.
type bufferPool struct {
	// classes has one pool for each buffer size. Pool i contains *[]byte of capacity classSize(i).
	classes [(maxBufferLog2-minBufferLog2)*classesPerDoubling + 1]sync.Pool
}

// NewImagePool returns a pool of buffers for images of up to 64 MiB. Larger buffers are allocated each time. The pool
// does not zero its buffers, so the caller must fill a buffer before reading it.
func NewImagePool() mem.BufferPool { return &bufferPool{} }

// sizeClass returns the index in bufferPool.classes of the smallest buffers that fit n bytes. The index is out of range
// if n is too large to pool.
func sizeClass(n int) int {
	class := max(bits.Len(uint(n))-1-minBufferLog2, 0) * classesPerDoubling
	for classSize(class) < n {
		class++
	}
	return class
}

// classSize returns the capacity in bytes of the buffers in a size class: 256, 320, 384, 448, 512, 640, and so on.
func classSize(class int) int {
	power := 1 << (minBufferLog2 + class/classesPerDoubling)
	return power + power/classesPerDoubling*(class%classesPerDoubling)
}

// Get implements mem.BufferPool.
func (p *bufferPool) Get(n int) *[]byte {
	t := sizeClass(n)
	if t >= len(p.classes) {
		b := make([]byte, n)
		return &b
	}
	if b, ok := p.classes[t].Get().(*[]byte); ok {
		*b = (*b)[:n]
		return b
	}
	b := make([]byte, n, classSize(t))
	return &b
}

// Put implements mem.BufferPool. It discards a buffer whose capacity is not one of the pooled sizes.
func (p *bufferPool) Put(b *[]byte) {
	c := cap(*b)
	if t := sizeClass(c); t < len(p.classes) && c == classSize(t) {
		p.classes[t].Put(b)
	}
}

// join copies an image out of a fragmented gRPC message, where it occupies the byte range s. The result is one
// contiguous buffer, as needed for hashing, decoding and saving the image. The buffer returns to the pool when its last
// reference is released.
func (p *bufferPool) join(data mem.BufferSlice, s span) *inspection.Buffer {
	b := p.Get(s.size)
	start, at := s.start, 0
	for _, fragment := range data {
		if at == s.size {
			break
		}
		if start >= fragment.Len() {
			start -= fragment.Len()
			continue
		}
		at += copy((*b)[at:], fragment.ReadOnlyData()[start:])
		start = 0
	}
	return inspection.NewBuffer(func() { p.Put(b) }, *b)
}
