package inference

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// classSemaphore bounds the frames that hold a large buffer, such as a decoded image or a staged tensor. A waiting
// frame holds only its encoded bytes. Each class has its own slots, so that slow replayed frames do not block a line.
type classSemaphore struct {
	slots   [int(inspection.ClassBackground) + 1]chan struct{}
	waiting [int(inspection.ClassBackground) + 1]atomic.Int64
	limit   int64
	purpose string // completes "frames wait already"
}

// newClassSemaphore allows each class inFlight frames, and waiting more to wait.
func newClassSemaphore(inFlight, waiting int, purpose string) *classSemaphore {
	g := &classSemaphore{limit: int64(waiting), purpose: purpose}
	for i := range g.slots {
		g.slots[i] = make(chan struct{}, inFlight)
	}
	return g
}

func (g *classSemaphore) slotsFor(class inspection.Class) chan struct{} {
	return g.slots[min(int(class), len(g.slots)-1)]
}

// acquire waits for a slot until the time that latest returns; see Batcher.LatestAdmission. The error wraps
// inspection.ErrOverloaded if too many frames wait, ErrDeadline, or is ctx's. On success the caller must call release.
func (g *classSemaphore) acquire(ctx context.Context, class inspection.Class, latest func() (time.Time, bool)) error {
	select {
	case g.slotsFor(class) <- struct{}{}:
		return nil
	default:
	}
	waiting := &g.waiting[min(class, inspection.ClassBackground)]
	defer waiting.Add(-1)
	if waiting.Add(1) > g.limit {
		return fmt.Errorf("%w: %d frames wait already %s", inspection.ErrOverloaded, g.limit, g.purpose)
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
func (g *classSemaphore) release(class inspection.Class) { <-g.slotsFor(class) }

// slotClass returns whose slots a frame takes. One that yields may hold its slot for minutes, so it must not share them
// with a bulk frame that has a deadline, such as a late one whose serial is still to be read.
func (o TaskOptions) slotClass() inspection.Class {
	if o.yields() {
		return inspection.ClassBackground
	}
	return o.Class
}
