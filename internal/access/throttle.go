package access

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

// forgetFailures is how long failed logins count. Each costs a password hash, which bounds how many are remembered.
const forgetFailures = 15 * time.Minute

// throttle admits one login attempt per key at a time, in order of arrival, with exponential backoff after failures.
type throttle struct {
	maxDelay time.Duration

	mu     sync.Mutex
	queues map[string]*attempts
	swept  time.Time
}

// attempts is the queue of one key.
type attempts struct {
	turn     chan struct{} // held by the running attempt, which alone may use failures and next
	users    int           // running and waiting; guarded by throttle.mu
	failures int           // in a row
	next     time.Time     // when the next attempt may run
}

func newThrottle(maxDelay time.Duration) *throttle {
	return &throttle{maxDelay: maxDelay, queues: map[string]*attempts{}}
}

// do runs attempt when it is its turn, or returns the cause of ctx. ErrUnauthenticated from it counts as a failure.
func (t *throttle) do(ctx context.Context, key string, attempt func() error) error {
	q := t.join(key)
	defer t.leave(key, q)
	select {
	case q.turn <- struct{}{}:
		defer func() { <-q.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if !syncutil.Sleep(ctx, time.Until(q.next)) {
		return context.Cause(ctx)
	}
	err := attempt()
	if err == nil {
		q.failures = 0
	} else if errors.Is(err, inspection.ErrUnauthenticated) {
		q.failures++
		q.next = time.Now().Add(min(t.maxDelay, 100*time.Millisecond<<min(q.failures, 10)))
	}
	return err
}

func (t *throttle) join(key string) *attempts {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.swept) > time.Minute {
		t.swept = time.Now()
		maps.DeleteFunc(
			t.queues,
			func(_ string, q *attempts) bool {
				return q.users == 0 && time.Since(q.next) > forgetFailures
			},
		)
	}
	q := t.queues[key]
	if q == nil {
		q = &attempts{turn: make(chan struct{}, 1)}
		t.queues[key] = q
	}
	q.users++
	return q
}

func (t *throttle) leave(key string, q *attempts) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if q.users--; q.users == 0 && q.failures == 0 {
		delete(t.queues, key)
	}
}
