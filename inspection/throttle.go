package inspection

import "context"

// Throttle shares the store fairly among callers. The server adds one to the context of each call, and the store waits
// on it. The node's internal work is not throttled.
type Throttle interface {
	// AwaitRead blocks until a watch may read a new commit, or ctx ends. Every commit wakes every watch, so many
	// watches are expensive even if they send nothing.
	AwaitRead(ctx context.Context)
	// AwaitWrite returns when the caller may queue for the writer. Unless it fails, call done after the transaction.
	AwaitWrite(ctx context.Context) (done func(), err error)
}

type throttleKey struct{}

// WithThrottle returns a context that carries t.
func WithThrottle(ctx context.Context, t Throttle) context.Context {
	return context.WithValue(ctx, throttleKey{}, t)
}

// ThrottleOf returns the throttle in ctx, or one that never waits.
func ThrottleOf(ctx context.Context) Throttle {
	if t, ok := ctx.Value(throttleKey{}).(Throttle); ok {
		return t
	}
	return unthrottled{}
}

type unthrottled struct{}

func (unthrottled) AwaitRead(context.Context) {}

func (unthrottled) AwaitWrite(context.Context) (func(), error) { return func() {}, nil }
