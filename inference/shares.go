package inference

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// guests counts the frames with inspection.OriginGuest that are in the engine.
type guests struct {
	mu       sync.Mutex
	inFlight int
}

var (
	errNoGuestRoom = fmt.Errorf(
		"%w: this node's own lines cannot wait for the frame, and its camera's node can judge it in time",
		inspection.ErrOverloaded,
	)
	errLateGuest = fmt.Errorf(
		"%w: the frame would be late here, and its camera's node can judge it in time",
		inspection.ErrOverloaded,
	)
)

// admit decides whether a further guest may run here, given the guest's forecast from Engine.forecast. A guest that
// would be late is declined at once, while its camera's node still has time. If there is no error, the caller must call
// `leave` when the frame has been judged.
func (g *guests) admit(f inspection.Forecast, deadline time.Time) (leave func(), _ error) {
	if !deadline.IsZero() && f.Done() > time.Until(deadline) {
		return nil, errLateGuest
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if f.LimitsGuests && g.inFlight >= f.GuestRoom {
		return nil, errNoGuestRoom
	}
	g.inFlight++
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.inFlight--
	}, nil
}

func (g *guests) count() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.inFlight
}

// excessMemory is how long a line is still reported after it has lost its last frame.
const excessMemory = 10 * time.Second

// Excesses returns the production lines that are losing frames because they ask for more than their share of a device,
// sorted by name. A line that has the node to itself is not listed.
func (e *Engine) Excesses() (all []inspection.Excess) {
	now := time.Now()
	exceeds := map[string]bool{}
	for _, u := range e.tileSlots.Uses() {
		exceeds[u.Line] = u.Exceeds
	}
	largest := map[string]inspection.Excess{}
	for id, b := range e.devices.Batchers() {
		for _, u := range b.Uses() {
			exceeds[u.Line] = exceeds[u.Line] || u.Exceeds
			if u.Part > largest[u.Line].Part {
				largest[u.Line] = inspection.Excess{Line: u.Line, Device: id, Part: min(u.Part, 1)}
			}
		}
	}
	for line, excess := range largest {
		var lastMiss time.Time
		excess.Asks, excess.Gets, lastMiss = e.fairness.rates(line, now)
		if exceeds[line] && now.Sub(lastMiss) < excessMemory {
			all = append(all, excess)
		}
	}
	slices.SortFunc(all, func(a, b inspection.Excess) int { return cmp.Compare(a.Line, b.Line) })
	return all
}
