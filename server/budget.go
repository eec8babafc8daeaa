package server

import (
	"context"
	"sync"
)

// byteBudget counts image bytes in flight over all streams. Received bytes count at once, so each stream may exceed the
// limit by one message, and then stops reading until there is capacity. Partial messages inside gRPC are not counted.
type byteBudget struct {
	limit int64

	mu    sync.Mutex
	used  int64
	below chan struct{} // closed when used is at or below limit
}

func newByteBudget(limit int64) *byteBudget {
	b := &byteBudget{limit: limit, below: make(chan struct{})}
	close(b.below)
	return b
}

func (b *byteBudget) add(n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.used <= b.limit && b.used+n > b.limit {
		b.below = make(chan struct{})
	}
	b.used += n
}

func (b *byteBudget) sub(n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.used > b.limit && b.used-n <= b.limit {
		close(b.below)
	}
	b.used -= n
}

// inUse returns the bytes that are counted now.
func (b *byteBudget) inUse() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}

// over reports whether more is in flight than the limit.
func (b *byteBudget) over() bool { return b.inUse() > b.limit }

// wait returns when the budget is at or below its limit, or with an error when ctx ends.
func (b *byteBudget) wait(ctx context.Context) error {
	for {
		b.mu.Lock()
		over, below := b.used > b.limit, b.below
		b.mu.Unlock()
		if !over {
			return nil
		}
		select {
		case <-below:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
