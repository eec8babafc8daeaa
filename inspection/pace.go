package inspection

import "context"

type paceKey struct{}

// WithWatchPace returns a context whose watches call wait before they look at a new commit. A watch is woken by every
// commit, also by those that its filter leaves out, so many watches cost much although they send nothing.
func WithWatchPace(ctx context.Context, wait func(context.Context)) context.Context {
	return context.WithValue(ctx, paceKey{}, wait)
}

// AwaitWatchPace calls the function that WithWatchPace put into ctx, if any.
func AwaitWatchPace(ctx context.Context) {
	if wait, ok := ctx.Value(paceKey{}).(func(context.Context)); ok {
		wait(ctx)
	}
}
