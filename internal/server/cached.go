package server

import (
	"context"
	"time"
)

// computeTimeout bounds one computation of a cached value.
const computeTimeout = 10 * time.Second

// cached is a costly value that many calls share.
type cached[T any] struct {
	maxAge time.Duration

	lock  chan struct{} // a lock that a cancelled call can stop waiting for
	at    time.Time
	value T
}

func newCached[T any](maxAge time.Duration) *cached[T] {
	return &cached[T]{maxAge: maxAge, lock: make(chan struct{}, 1)}
}

// get returns the value, which the caller must not modify. It computes it if it is too old. An error is not cached.
func (c *cached[T]) get(ctx context.Context, compute func(context.Context) (T, error)) (none T, _ error) {
	select {
	case c.lock <- struct{}{}:
		defer func() { <-c.lock }()
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
	if time.Since(c.at) < c.maxAge {
		return c.value, nil
	}
	// A caller who hangs up must not spoil the value for the others.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), computeTimeout)
	defer cancel()
	value, err := compute(ctx)
	if err != nil {
		return none, err
	}
	c.value = value
	c.at = time.Now()
	return value, nil
}
