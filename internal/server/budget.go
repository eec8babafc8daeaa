package server

import (
	"context"
	"sync"
)

// byteBudget counts image bytes in flight over all streams. Received bytes count at once, so each stream may exceed the
// limit by one message, and then stops reading until there is capacity. Partial messages inside gRPC are not counted.
//
// While the limit is exceeded, only credentials that hold more than an equal share wait. So one of them can use the
// whole budget, but cannot stop the cameras of another.
type byteBudget struct {
	limit int64

	mu      sync.Mutex
	used    int64
	byOwner map[quotaKey]int64 // without zeros
	freed   chan struct{}      // closed by the next sub; nil: nobody waits
}

func newByteBudget(limit int64) *byteBudget {
	return &byteBudget{limit: limit, byOwner: map[quotaKey]int64{}}
}

// ownerOf returns whose bytes those of a call are. All other nodes count as one owner.
func ownerOf(ctx context.Context) quotaKey {
	if q := quotaOf(ctx); q != nil {
		return q.key
	}
	return quotaKey{}
}

func (b *byteBudget) add(owner quotaKey, n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used += n
	b.byOwner[owner] += n
}

func (b *byteBudget) sub(owner quotaKey, n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used -= n
	if b.byOwner[owner] -= n; b.byOwner[owner] == 0 {
		delete(b.byOwner, owner)
	}
	if b.freed != nil {
		close(b.freed)
		b.freed = nil
	}
}

// inUse returns the bytes that are counted now.
func (b *byteBudget) inUse() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}

// over reports whether more is in flight than the limit.
func (b *byteBudget) over() bool { return b.inUse() > b.limit }

// wait returns when an owner may receive another message, or with an error when ctx ends.
func (b *byteBudget) wait(ctx context.Context, owner quotaKey) error {
	for {
		freed := b.blocked(owner)
		if freed == nil {
			return nil
		}
		select {
		case <-freed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// blocked returns nil if an owner need not wait, and else a channel that is closed when that may have changed.
func (b *byteBudget) blocked(owner quotaKey) <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.used <= b.limit || b.byOwner[owner] <= b.limit/int64(len(b.byOwner)) {
		return nil
	}
	if b.freed == nil {
		b.freed = make(chan struct{})
	}
	return b.freed
}
