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

// classSemaphore bounds the frames that hold a large buffer, such as a decoded image or a staged tensor. A waiting
// frame holds only its encoded bytes. Each class has its own slots, so that slow replayed frames do not block a line.
//
// Frames get their slots in the order of their arrival, unless the node is missing deadlines: see slotPool.next.
type classSemaphore struct {
	limit   int    // of the frames of a class that wait
	purpose string // completes "frames wait already"

	mu    sync.Mutex
	pools [int(inspection.ClassBackground) + 1]slotPool
}

// slotPool holds the slots of one class.
type slotPool struct {
	size, used int
	waiting    []*slotWaiter
	takes      time.Duration // EWMA of the time for which a judged frame holds its slot; 0 if unknown
}

type slotWaiter struct {
	deadline time.Time
	budget   time.Duration
	standing schedule.Standing
	granted  chan struct{}
}

// newClassSemaphore allows each class inFlight frames, and waiting more to wait.
func newClassSemaphore(inFlight, waiting int, purpose string) *classSemaphore {
	g := &classSemaphore{limit: waiting, purpose: purpose}
	for i := range g.pools {
		g.pools[i].size = inFlight
	}
	return g
}

func (g *classSemaphore) poolOf(class inspection.Class) *slotPool {
	return &g.pools[min(class, inspection.ClassBackground)]
}

// acquire waits for a slot until the time that latest returns; see Batcher.LatestAdmission. The error wraps
// inspection.ErrOverloaded if too many frames wait, ErrDeadline, or is ctx's. On success the caller must call release.
func (g *classSemaphore) acquire(ctx context.Context, opts TaskOptions, latest func() (time.Time, bool)) error {
	p := g.poolOf(opts.slotClass())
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
		p.handOver() // the slot was granted just too late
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
		case <-expiry: // the estimates may have changed; check again
		}
	}
}

// release frees a slot.
func (g *classSemaphore) release(class inspection.Class) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.poolOf(class).handOver()
}

// observe records for how long a frame that was judged completely has held its slot.
func (g *classSemaphore) observe(opts TaskOptions, took time.Duration) {
	const frames = 16 // that the average remembers
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.poolOf(opts.slotClass())
	if p.takes == 0 {
		p.takes = took
	}
	p.takes += (took - p.takes) / frames
}

// handOver gives a used slot to a waiting frame, or frees it.
func (p *slotPool) handOver() {
	if len(p.waiting) == 0 {
		p.used--
		return
	}
	at := p.next(time.Now())
	close(p.waiting[at].granted)
	p.waiting = slices.Delete(p.waiting, at, at+1)
}

// next returns the index of the frame that gets a free slot. Under overload the oldest frame is always about to expire,
// so it would be decoded and then abandoned. Therefore the choice follows the scheduler's preference.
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

// allFit reports whether all waiting frames are expected to be in time in the order of their arrival.
func (p *slotPool) allFit(now time.Time) bool {
	for i, w := range p.waiting {
		ends := p.takes * time.Duration(1+(i+p.size-1)/p.size) // if the other slots were taken just now
		if !w.deadline.IsZero() && w.deadline.Sub(now) < ends {
			return false
		}
	}
	return true
}

// slotClass returns whose slots a frame takes. One that yields may hold its slot for minutes, so it must not share them
// with a bulk frame that has a deadline, such as a late one whose serial is still to be read.
func (o TaskOptions) slotClass() inspection.Class {
	if o.yields() {
		return inspection.ClassBackground
	}
	return o.Class
}
