package inference

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// prioritySemaphore bounds memory use. A frame must acquire a slot before it gets a large buffer, such as a decoded
// image or an input tensor. Each priority has its own slots, so that slow bulk work cannot block a production line.
//
// Slots are granted in order of arrival, except when frames are finishing late; see slotPool.next.
type prioritySemaphore struct {
	limit int // maximum number of waiting frames in each priority
	// purpose completes the error message "N frames wait already ...", for example with "for cuda:0".
	purpose string

	mu    sync.Mutex
	pools [int(inspection.PriorityBackground) + 1]slotPool
}

// slotPool tracks the semaphore slots and the waiting frames of one priority.
type slotPool struct {
	size, used int
	waiting    []*slotWaiter
	// takes estimates how long a frame occupies a slot. It is a moving average over successfully judged frames, and is
	// 0 until the first has finished.
	takes time.Duration
}

type slotWaiter struct {
	deadline time.Time
	budget   time.Duration
	standing schedule.Standing
	granted  chan struct{}
}

// newPrioritySemaphore returns a semaphore with inFlight slots for each priority. At most `waiting` frames of each
// priority may queue for a slot.
func newPrioritySemaphore(inFlight, waiting int, purpose string) *prioritySemaphore {
	g := &prioritySemaphore{limit: waiting, purpose: purpose}
	for i := range g.pools {
		g.pools[i].size = inFlight
	}
	return g
}

func (g *prioritySemaphore) poolOf(priority inspection.Priority) *slotPool {
	return &g.pools[min(priority, inspection.PriorityBackground)]
}

// acquire waits for a slot. On success the caller must call release. The callback `latest` returns the time at which to
// give up.
//
// The error is inspection.ErrOverloaded if too many frames are waiting, ErrDeadline if time runs out, or ctx's error.
func (g *prioritySemaphore) acquire(ctx context.Context, opts TaskOptions, latest func() (time.Time, bool)) error {
	p := g.poolOf(opts.slotPriority())
	g.mu.Lock()
	defer g.mu.Unlock()
	if p.used < p.size {
		p.used++
		return nil
	}
	if len(p.waiting) >= g.limit {
		return fmt.Errorf("%w: %d frames wait already %s", inspection.ErrOverloaded, g.limit, g.purpose)
	}
	w := &slotWaiter{opts.Deadline, time.Until(opts.Deadline), opts.Standing, make(chan struct{})}
	p.waiting = append(p.waiting, w)
	err := func() error {
		g.mu.Unlock()
		defer g.mu.Lock()
		return w.await(ctx, latest)
	}()
	if err == nil {
		return nil
	}
	if at := slices.Index(p.waiting, w); at >= 0 {
		p.waiting = slices.Delete(p.waiting, at, at+1)
	} else {
		p.handOver() // A slot was granted just as this frame stopped waiting. Pass the slot to the next frame.
	}
	return err
}

func (w *slotWaiter) await(ctx context.Context, latest func() (time.Time, bool)) error {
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
		case <-w.granted:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-expiry: // The expiry time was only an estimate, so loop and call latest again.
		}
	}
}

// release frees a slot.
func (g *prioritySemaphore) release(priority inspection.Priority) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.poolOf(priority).handOver()
}

// observe updates the average time for which a frame occupies a slot. Call it only for fully judged frames.
func (g *prioritySemaphore) observe(opts TaskOptions, took time.Duration) {
	const frames = 16 // window of the moving average
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.poolOf(opts.slotPriority())
	if p.takes == 0 {
		p.takes = took
	}
	p.takes += (took - p.takes) / frames
}

// handOver passes a slot that has just been released to a waiting frame. If no frame is waiting, the slot becomes free.
func (p *slotPool) handOver() {
	if len(p.waiting) == 0 {
		p.used--
		return
	}
	at := p.next(time.Now())
	close(p.waiting[at].granted)
	p.waiting = slices.Delete(p.waiting, at, at+1)
}

// next returns the index of the waiting frame that gets the next free slot. Normally that is the oldest frame. Under
// overload, the oldest would probably be late anyway, so next chooses by time remaining and by fairness between
// cameras.
func (p *slotPool) next(now time.Time) (best int) {
	first := p.waiting[0]
	if !first.standing.Contended() || p.takes == 0 || p.allFit(now) {
		return 0
	}
	enough := p.takes + p.takes/2
	highest := math.Inf(-1)
	for i, w := range p.waiting {
		left := w.deadline.Sub(now)
		if left < p.takes || !schedule.SimilarBudgets(w.budget, first.budget) {
			continue
		}
		if rank := first.standing.Preference(w.standing.Deficit, left, enough, p.takes); rank > highest {
			best, highest = i, rank
		}
	}
	return best
}

// allFit reports whether all waiting frames are expected to meet their deadlines if served in order of arrival.
func (p *slotPool) allFit(now time.Time) bool {
	for i, w := range p.waiting {
		// Assume the worst case, in which the other slots have only just been taken.
		ends := p.takes * time.Duration(1+(i+p.size-1)/p.size)
		if !w.deadline.IsZero() && w.deadline.Sub(now) < ends {
			return false
		}
	}
	return true
}

// slotPriority returns the priority whose semaphore a frame uses, which is normally o.Priority. A bulk frame without a
// deadline may occupy its slot for minutes, so it uses the background priority. That keeps bulk slots free for work
// with a deadline, such as reading a serial number.
func (o TaskOptions) slotPriority() inspection.Priority {
	if o.yields() {
		return inspection.PriorityBackground
	}
	return o.Priority
}
