package quota

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/cached"
)

const (
	// MaxReceiving bounds the gRPC requests of a quota that are read at once. gRPC tells a message's size only when it
	// has all of it, so each counts as one of the largest size until then.
	MaxReceiving = 4
	// readInterval is the mean time between two reads of all watches of a quota together.
	readInterval = 5 * time.Millisecond
	// readBurst is how far the watches may run ahead of that rate.
	readBurst = time.Second
)

// Key names a quota. All local callers without a credential have the same.
type Key struct {
	Role  access.Role
	Name  string
	Lines string
	// LineCritical marks the calls that a production line waits for. They have a quota of their own, so that leaked
	// watches cannot block a camera.
	LineCritical bool
}

func (k Key) String() string {
	return cmp.Or(k.Name, "local callers without a credential")
}

// Quota is what one credential uses of the node. It exists while the credential has an open call.
type Quota struct {
	// Claims is shared by the credential's event streams, which all see the same lines.
	Claims *cached.Value[[]inspection.Claim]

	key       Key
	registry  *Registry
	bytes     ByteCounter   // of the requests of its open calls
	receiving chan struct{} // semaphore, see MaxReceiving
	writing   chan struct{} // semaphore, see AwaitWrite

	calls int // open ones; guarded by registry.mu

	mu       sync.Mutex
	nextRead time.Time // see ReserveRead
}

// FromContext returns the quota of a call, or nil if it has none.
func FromContext(ctx context.Context) *Quota {
	q, _ := inspection.ThrottleOf(ctx).(*Quota)
	return q
}

// KeyFromContext returns the key of a call's quota. All calls without a quota have the zero key.
func KeyFromContext(ctx context.Context) Key {
	if q := FromContext(ctx); q != nil {
		return q.key
	}
	return Key{}
}

// ChargeBytes counts a request against the quota, which may be nil, until release is called. It fails with
// ErrOverloaded if the request does not fit. A single one always fits.
func (q *Quota) ChargeBytes(size int64) (release func(), _ error) {
	if q == nil || size == 0 {
		return func() {}, nil
	}
	if !q.bytes.TryAdd(size, q.registry.cfg.MaxBytes) {
		q.registry.rejected.Inc()
		return nil, fmt.Errorf("%w: the open requests of %s fill limits.credential_bytes: lower the concurrency",
			inspection.ErrOverloaded, q.key)
	}
	return func() { q.bytes.Add(-size) }, nil
}

// AwaitReceive waits until a request of unknown size may be read. The caller calls done when it has been read.
func (q *Quota) AwaitReceive(ctx context.Context) (done func(), _ error) {
	return acquire(ctx, q.receiving)
}

// AwaitWrite implements inspection.Throttle. A credential has one place in the writer's queue, so credentials are
// served round-robin.
func (q *Quota) AwaitWrite(ctx context.Context) (done func(), _ error) {
	return acquire(ctx, q.writing)
}

func acquire(ctx context.Context, semaphore chan struct{}) (release func(), _ error) {
	select {
	case semaphore <- struct{}{}:
		return func() { <-semaphore }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// ReserveRead returns how long a watch must wait before it reads again. It is a token bucket, computed by virtual
// scheduling (GCRA).
func (q *Quota) ReserveRead() time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := time.Now()
	if q.nextRead.Before(now) {
		q.nextRead = now
	}
	q.nextRead = q.nextRead.Add(readInterval)
	return max(q.nextRead.Sub(now)-readBurst, 0)
}

// AwaitRead implements inspection.Throttle.
func (q *Quota) AwaitRead(ctx context.Context) {
	if wait := q.ReserveRead(); wait > 0 {
		syncutil.Sleep(ctx, wait)
	}
}

// ByteCounter counts the bytes of requests.
type ByteCounter struct{ atomic.Int64 }

// TryAdd adds size unless that exceeds the limit while other bytes are counted.
func (c *ByteCounter) TryAdd(size, limit int64) bool {
	for {
		inUse := c.Load()
		if inUse > 0 && inUse+size > limit {
			return false
		}
		if c.CompareAndSwap(inUse, inUse+size) {
			return true
		}
	}
}
