package batch

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func TestClassSemaphoreHonoursDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewSemaphore(1, 10, "to be cut into tiles")
		never := func() (time.Time, bool) { return time.Time{}, false }
		mustSucceed(t, g.Acquire(t.Context(), Options{Priority: inspection.PriorityLine}, never))
		start := time.Now()
		last := start.Add(20 * ms)
		err := g.Acquire(t.Context(), Options{Priority: inspection.PriorityLine}, func() (time.Time, bool) {
			if time.Since(start) >= 20*ms {
				last = start.Add(30 * ms) // simulate a new estimate that allows more time
			}
			return last, true
		})
		if !errors.Is(err, inspection.ErrDeadline) || time.Since(start) != 30*ms {
			t.Errorf("got %v after %v, want ErrDeadline after 30 ms", err, time.Since(start))
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*ms)
		defer cancel()
		if err := g.Acquire(ctx, Options{}, never); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a caller that left: got %v", err)
		}
		// Bulk work has its own slots, so it need not wait for production frames.
		mustSucceed(t, g.Acquire(t.Context(), Options{Priority: inspection.PriorityBulk}, never))
		g.Release(Options{})
		mustSucceed(t, g.Acquire(t.Context(), Options{Priority: inspection.PriorityLine}, never))
		if n := len(g.pools[inspection.PriorityLine].waiting); n != 0 {
			t.Errorf("%d are counted as waiting", n)
		}
	})
}
