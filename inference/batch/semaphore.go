package batch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// Semaphore bounds memory use. A frame must acquire a slot before it gets a large buffer, such as a decoded
// image or an input tensor. Each priority has its own slots, so that slow bulk work cannot block a production line.
//
// The production lines share the slots by the rule of schedule.Shares. Within a line, slots are granted in order of
// arrival, except when frames are finishing late; see slotPool.next.
type Semaphore struct {
	limit int // limit is the number of waiting frames at which a priority is full.
	// purpose completes the error message "N frames wait already ...", for example with "for cuda:0".
	purpose string

	mu    sync.Mutex
	pools [int(inspection.PriorityBackground) + 1]slotPool
}

// slotPool tracks the semaphore slots and the waiting frames of one priority.
type slotPool struct {
	size, used int
	shares     *schedule.Shares
	// waiting has the waiting frames of each line, in order of arrival. It has no empty entries.
	waiting map[*schedule.Account][]*slotWaiter
	// holders has the account of each line that holds slots, with their number.
	holders map[string]slotHolder
	// takes estimates how long a frame occupies a slot. It is a moving average over successfully judged frames, and is
	// 0 until the first has finished.
	takes time.Duration
}

type slotHolder struct {
	account *schedule.Account
	slots   int
}

type slotWaiter struct {
	line     string
	arrival  time.Time
	deadline time.Time
	budget   time.Duration
	standing schedule.Standing
	granted  chan struct{}
}

// NewSemaphore returns a semaphore with inFlight slots for each priority. At most `waiting` frames of each
// priority may queue for a slot.
func NewSemaphore(inFlight, waiting int, purpose string) *Semaphore {
	g := &Semaphore{limit: waiting, purpose: purpose}
	for i := range g.pools {
		g.pools[i] = slotPool{
			size:    inFlight,
			shares:  schedule.NewShares(inFlight),
			waiting: map[*schedule.Account][]*slotWaiter{},
			holders: map[string]slotHolder{},
		}
	}
	return g
}

func (g *Semaphore) poolOf(priority inspection.Priority) *slotPool {
	return &g.pools[min(priority, inspection.PriorityBackground)]
}

// Acquire waits for a slot. On success the caller must call Release. The callback `latest` returns the time at which to
// give up.
//
// The error is inspection.ErrOverloaded if too many frames are waiting, ErrDeadline if time runs out, or ctx's error.
func (g *Semaphore) Acquire(ctx context.Context, opts Options, latest func() (time.Time, bool)) error {
	p := g.poolOf(opts.slotPriority())
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	account := p.shares.Account(opts.Line, now)
	if len(p.waiting) == 0 && p.used < p.size {
		p.take(opts.Line, account, now)
		return nil
	}
	waiting := 0
	for _, frames := range p.waiting {
		waiting += len(frames)
	}
	if !inspection.HasRoom(g.limit, waiting, len(p.waiting[account]), len(p.waiting)) {
		return fmt.Errorf("%w: %d frames wait already %s", inspection.ErrOverloaded, waiting, g.purpose)
	}
	w := &slotWaiter{opts.Line, now, opts.Deadline, opts.Deadline.Sub(now), opts.Standing, make(chan struct{})}
	p.waiting[account] = append(p.waiting[account], w)
	account.Enqueue()
	p.grant(now)
	err := func() error {
		g.mu.Unlock()
		defer g.mu.Lock()
		return w.await(ctx, latest)
	}()
	switch at := slices.Index(p.waiting[account], w); {
	case err == nil:
	case at < 0:
		p.release(opts.Line) // A slot was granted just as this frame stopped waiting. Pass the slot to the next frame.
	case errors.Is(err, inspection.ErrDeadline):
		p.dequeue(account, at)
		account.Lose()
	default:
		p.dequeue(account, at)
		account.Cancel()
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

// Release frees the slot that was acquired with these options.
func (g *Semaphore) Release(opts Options) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.poolOf(opts.slotPriority()).release(opts.Line)
}

// Held returns how many slots of a priority are taken.
func (g *Semaphore) Held(priority inspection.Priority) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.poolOf(priority).used
}

// Uses returns each production line's use of the slots.
func (g *Semaphore) Uses() []schedule.Use {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.poolOf(inspection.PriorityLine).shares.Uses(time.Now())
}

// Observe updates the average time for which a frame occupies a slot. Call it only for fully judged frames.
func (g *Semaphore) Observe(opts Options, took time.Duration) {
	const frames = 16 // window of the moving average
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.poolOf(opts.slotPriority())
	if p.takes == 0 {
		p.takes = took
	}
	p.takes += (took - p.takes) / frames
}

// take gives a slot to a line.
func (p *slotPool) take(line string, account *schedule.Account, now time.Time) {
	h := p.holders[line]
	h.account = cmp.Or(h.account, account)
	h.slots++
	p.holders[line] = h
	p.used++
	p.shares.Hold(h.account, 1, 1, now)
}

// release takes a slot back from a line, and passes it on to a waiting frame.
func (p *slotPool) release(line string) {
	now := time.Now()
	h := p.holders[line]
	h.slots--
	if p.holders[line] = h; h.slots == 0 {
		delete(p.holders, line)
	}
	p.used--
	p.shares.Release(h.account, 1, 1, now)
	p.grant(now)
}

func (p *slotPool) dequeue(account *schedule.Account, at int) {
	if p.waiting[account] = slices.Delete(p.waiting[account], at, at+1); len(p.waiting[account]) == 0 {
		delete(p.waiting, account)
	}
}

// grant gives slots to the waiting lines with the lowest debts, as long as there are slots for them.
//
// A frame keeps its slot through all its regions or tiles, which is much longer than one batch. So a line within its
// share need not wait for another line's slot, and up to twice p.size slots can be in use.
func (p *slotPool) grant(now time.Time) {
	p.shares.Advance(now)
	for p.used < 2*p.size {
		first := p.firstLine()
		if first == nil {
			return
		}
		at := p.next(p.waiting[first], now)
		w := p.waiting[first][at]
		p.dequeue(first, at)
		first.Serve(1)
		p.take(w.line, first, now)
		close(w.granted)
	}
}

// firstLine returns the waiting line that may take a slot and has the lowest debt, or nil. Among equal debts, the line
// with the oldest frame wins.
func (p *slotPool) firstLine() (first *schedule.Account) {
	for a, frames := range p.waiting {
		if p.used >= p.size && !p.shares.MayExceed(a) {
			continue
		}
		if first == nil || a.Precedes(first) ||
			!first.Precedes(a) && frames[0].arrival.Before(p.waiting[first][0].arrival) {
			first = a
		}
	}
	return first
}

// next returns the index of the frame that gets the next slot, among the waiting frames of one line. Normally that is
// the oldest frame. Under overload, the oldest would probably be late anyway, so next chooses by time remaining and by
// fairness between cameras.
func (p *slotPool) next(waiting []*slotWaiter, now time.Time) (best int) {
	first := waiting[0]
	if !first.standing.Contended() || p.takes == 0 || p.allFit(waiting, now) {
		return 0
	}
	enough := p.takes + p.takes/2
	highest := math.Inf(-1)
	for i, w := range waiting {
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
func (p *slotPool) allFit(waiting []*slotWaiter, now time.Time) bool {
	for i, w := range waiting {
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
func (o Options) slotPriority() inspection.Priority {
	if o.Yields() {
		return inspection.PriorityBackground
	}
	return o.Priority
}
