package inference

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// tileSemaphore bounds the tiled frames in flight, and so the memory of their decoded images. A waiting frame holds
// only its encoded bytes. Each class has its own slots, so that slow replayed frames do not block a line.
type tileSemaphore struct {
	slots   [int(inspection.ClassBackground) + 1]chan struct{}
	waiting atomic.Int64
	limit   int64
}

// newTileSemaphore allows inFlight frames per class, and waiting frames in total to wait.
func newTileSemaphore(inFlight, waiting int) *tileSemaphore {
	g := &tileSemaphore{limit: int64(waiting)}
	for i := range g.slots {
		g.slots[i] = make(chan struct{}, inFlight)
	}
	return g
}

func (g *tileSemaphore) slotsFor(class inspection.Class) chan struct{} {
	return g.slots[min(int(class), len(g.slots)-1)]
}

// acquire waits for a slot until the time that latest returns; see Batcher.LatestAdmission. The error wraps
// inspection.ErrOverloaded if too many frames wait, ErrDeadline, or is ctx's. On success the caller must call release.
func (g *tileSemaphore) acquire(ctx context.Context, class inspection.Class, latest func() (time.Time, bool)) error {
	select {
	case g.slotsFor(class) <- struct{}{}:
		return nil
	default:
	}
	defer g.waiting.Add(-1)
	if g.waiting.Add(1) > g.limit {
		return fmt.Errorf("%w: %d frames wait already to be cut into tiles", inspection.ErrOverloaded, g.limit)
	}
	for {
		var expiry <-chan time.Time
		if last, ok := latest(); ok {
			left := time.Until(last)
			if left <= 0 {
				return errDropped
			}
			expiry = time.After(left)
		}
		select {
		case g.slotsFor(class) <- struct{}{}:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-expiry: // the estimates may have changed; check again
		}
	}
}

// release frees a slot.
func (g *tileSemaphore) release(class inspection.Class) { <-g.slotsFor(class) }
