package server

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/access"
)

const (
	// maxReceiving bounds the gRPC requests of a quota that are read at once. gRPC tells a message's size only when it
	// has all of it, so each counts as one of the largest size until then.
	maxReceiving = 4
	// watchInterval is the mean time between two reads of all watches of a quota together.
	watchInterval = 5 * time.Millisecond
	// watchBurst is how far the watches may run ahead of that rate.
	watchBurst = time.Second
)

// lineCalls are the calls that a line waits for, beside those with the right Inspect or Assign.
var lineCalls = map[string]bool{
	"/assay.v1.PartService/CheckInterlock": true,
	"GET /v1/interlock":                    true,
	"/assay.v1.JobService/GetJob":          true,
	"GET /v1/job":                          true,
}

// quotaKey names a quota. All local callers without a credential have the same.
type quotaKey struct {
	role  access.Role
	name  string
	lines string
	// The calls that a line waits for have a quota of their own, so that leaked watches keep no camera out.
	forLine bool
}

func (k quotaKey) String() string {
	return cmp.Or(k.name, "local callers without a credential")
}

// quota is what one credential holds of the node. It exists while the credential has an open call.
type quota struct {
	key       quotaKey
	bytes     byteCounter                 // of the requests of its open calls
	receiving chan struct{}               // semaphore, see maxReceiving
	writing   chan struct{}               // semaphore, see AwaitWrite
	claims    *cached[[]inspection.Claim] // for its event streams

	streams int // open calls; guarded by quotas.mu

	mu       sync.Mutex
	nextRead time.Time // see reserveRead
}

// quotas holds the quota of each credential. The zero value is ready for use.
type quotas struct {
	mu  sync.Mutex
	all map[quotaKey]*quota
}

// quotaOf returns the quota of a call, or nil if it has none.
func quotaOf(ctx context.Context) *quota {
	q, _ := inspection.ThrottleOf(ctx).(*quota)
	return q
}

// openCall counts a call against its caller's quota until end is called, or fails with ErrOverloaded. Public calls have
// no quota (see anonymousBudget), nor have those of other nodes.
func (s *Server) openCall(ctx context.Context, call string) (_ context.Context, end func(), _ error) {
	who := access.Caller(ctx)
	right := s.rights[call].right
	if right == access.Anybody || who.Role == access.Node {
		return ctx, func() {}, nil
	}
	key := quotaKey{
		role:    who.Role,
		name:    who.Name,
		lines:   strings.Join(who.Lines, "\n"),
		forLine: right == access.Inspect || right == access.Assign || lineCalls[call],
	}
	s.quotas.mu.Lock()
	defer s.quotas.mu.Unlock()
	q := s.quotas.all[key]
	if q == nil {
		q = s.newQuota(key)
	}
	if q.streams >= s.cfg.CredentialStreams {
		s.metrics.overQuota.Inc()
		return ctx, nil, fmt.Errorf("%w: %d calls of %s are open: close some, or raise limits.credential_streams",
			inspection.ErrOverloaded, q.streams, key)
	}
	q.streams++
	end = func() {
		s.quotas.mu.Lock()
		defer s.quotas.mu.Unlock()
		if q.streams--; q.streams == 0 {
			delete(s.quotas.all, key)
		}
	}
	return inspection.WithThrottle(ctx, q), end, nil
}

// newQuota is called under quotas.mu.
func (s *Server) newQuota(key quotaKey) *quota {
	q := &quota{
		key:       key,
		receiving: make(chan struct{}, maxReceiving),
		writing:   make(chan struct{}, 1),
		claims:    newCached[[]inspection.Claim](min(watchEvery, s.cfg.PollInterval)),
	}
	if s.quotas.all == nil {
		s.quotas.all = map[quotaKey]*quota{}
	}
	s.quotas.all[key] = q
	return q
}

// chargeBytes counts a request against a quota, which may be nil, until release is called. It fails with ErrOverloaded
// if the request does not fit. A single one always fits.
func (s *Server) chargeBytes(q *quota, size int64) (release func(), _ error) {
	if q == nil || size == 0 {
		return func() {}, nil
	}
	if !q.bytes.tryAdd(size, s.cfg.CredentialBytes) {
		s.metrics.overQuota.Inc()
		return nil, fmt.Errorf("%w: the open requests of %s fill limits.credential_bytes: lower the concurrency",
			inspection.ErrOverloaded, q.key)
	}
	return func() { q.bytes.Add(-size) }, nil
}

// reserveRead returns how long a watch must wait before it reads again.
func (q *quota) reserveRead() time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := time.Now()
	if q.nextRead.Before(now) {
		q.nextRead = now
	}
	q.nextRead = q.nextRead.Add(watchInterval)
	return max(q.nextRead.Sub(now)-watchBurst, 0)
}

// AwaitWrite implements inspection.Throttle. A credential has one place in the writer's queue, so all take turns.
func (q *quota) AwaitWrite(ctx context.Context) (done func(), _ error) {
	select {
	case q.writing <- struct{}{}:
		return func() { <-q.writing }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// AwaitRead implements inspection.Throttle.
func (q *quota) AwaitRead(ctx context.Context) {
	if wait := q.reserveRead(); wait > 0 {
		syncutil.Sleep(ctx, wait)
	}
}

// byteCounter counts the bytes of requests.
type byteCounter struct{ atomic.Int64 }

// tryAdd adds size unless that exceeds the limit while other bytes are counted.
func (c *byteCounter) tryAdd(size, limit int64) bool {
	for {
		held := c.Load()
		if held > 0 && held+size > limit {
			return false
		}
		if c.CompareAndSwap(held, held+size) {
			return true
		}
	}
}
