package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/assay-vision/assay/inspection"
)

// Memory says which recipes stay loaded. With the zero value all do. See ADR 0101.
type Memory struct {
	Limit int64        // bytes; 0: none
	Used  func() int64 // by the whole process; needed with Limit
	Trim  func()       // gives freed memory back to the system; may be nil
	// Demand may be nil. It must not call the catalog.
	Demand func() Demand
}

// Demand names the recipes that the plant's stations need now, at any node.
type Demand struct {
	Ordered, OfCameras []string
	Changed            <-chan struct{} // closed at the next job order
}

const (
	// recentUse is how long a frame keeps its recipe loaded. A camera may name another recipe in each frame.
	recentUse = 10 * time.Second
	// refillShare is the share of the limit up to which recipes are loaded again, once it was reached. Without the gap, one
	// recipe would come and go for ever.
	refillShare = 0.9
)

// errUnloaded is the error of a binding that is loaded when it is needed, or when there is room. Frames wait for it.
var errUnloaded = fmt.Errorf("%w", errLoading)

func (b *binding) isUnloaded() bool { return errors.Is(b.err, errUnloaded) }

// isDue reports whether the binding is being loaded, or is next.
func (b *binding) isDue() bool { return errors.Is(b.err, errLoading) && !b.isUnloaded() }

// modelOf returns the versions by which a binding judges, or would judge once it is loaded.
func (c *Catalog) modelOf(b *binding) inspection.ModelRef {
	if b.isUnloaded() {
		return b.recipe.ResolveModels(c.resolve)
	}
	return b.model
}

// residency decides what is loaded. Only loadRecipes uses it.
type residency struct {
	*Catalog
	Memory
	demand      Demand
	wasFull     bool
	wasOver     bool             // at the last look
	settledFrom time.Time        // when the last unloaded recipes have given their memory back
	costs       map[string]int64 // bytes, of the recipes that were unloaded
}

// Need has a recipe loaded, because its frames are about to come. It does not wait.
func (c *Catalog) Need(name string) {
	if _, _, err := c.Resolve(name); name != "" && errors.Is(err, errLoading) {
		c.touch(name, false)
	}
}

// touch notes that a recipe is in use, and has it loaded if it is not.
func (c *Catalog) touch(name string, isLoaded bool) {
	c.lastUse.Store(name, time.Now())
	if !isLoaded {
		c.needed.Notify()
	}
}

func (c *Catalog) lastUsed(name string) time.Time {
	stored, _ := c.lastUse.Load(name)
	at, _ := stored.(time.Time)
	return at
}

func (r *residency) isNeeded(b *binding) bool {
	return time.Since(r.lastUsed(b.recipe.Name)) < r.recentUse || r.isNamed(b.recipe.Name)
}

func (r *residency) isNamed(name string) bool {
	return slices.Contains(r.demand.Ordered, name) || slices.Contains(r.demand.OfCameras, name)
}

func (r *residency) readDemand() {
	if r.Demand != nil {
		r.demand = r.Demand()
	}
}

// queue returns the bindings to load, the needed ones first. It lets the others wait while there is no room, or while a
// starting node has job orders.
func (r *residency) queue() []*binding {
	r.readDemand()
	used := r.usedBytes()
	r.mu.Lock()
	defer r.mu.Unlock()
	ordersFirst := !r.startupDone && slices.ContainsFunc(r.demand.Ordered, func(name string) bool {
		return r.active[name] != nil
	})
	var needed, others []*binding
	for _, name := range r.names() {
		b := r.active[name]
		if r.isNamed(name) {
			r.lastUse.Store(name, time.Now())
		}
		if b == nil || b.err == nil {
			continue
		}
		isNeeded := r.isNeeded(b)
		switch {
		case isNeeded && b.isUnloaded():
			r.setBinding(name, &binding{candidate: b.candidate, err: errLoading})
		case !isNeeded && b.isDue() && (ordersFirst || !r.hasRoom(used, name)):
			r.setBinding(name, &binding{candidate: b.candidate, err: errUnloaded})
		}
		switch b = r.active[name]; {
		case r.unsubmitted[name]:
		case isNeeded:
			needed = append(needed, b)
		case !b.isUnloaded() || !ordersFirst && r.hasRoom(used, name):
			others = append(others, b)
		}
	}
	if ordersFirst {
		r.endStartupIfServed()
	}
	// A changed recipe does not wait for the rest of the catalogue.
	due := slices.DeleteFunc(slices.Clone(others), (*binding).isUnloaded)
	return slices.Concat(needed, due, slices.DeleteFunc(others, func(b *binding) bool { return !b.isUnloaded() }))
}

// endStartupIfServed keeps a starting node from waiting for new recipe files that no station needs. mu must be held.
func (r *residency) endStartupIfServed() {
	isAwaited := func(name string) bool { return r.isNamed(name) && r.bindingOf(name).isDue() }
	if r.scanned && !slices.ContainsFunc(r.names(), isAwaited) {
		r.startupDone = true
		r.notifyChanged()
	}
}

// loadOrYield is load, but gives up a recipe that nobody needs as soon as a station waits for another one.
func (r *residency) loadOrYield(ctx context.Context, b *binding) *binding {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan *binding)
	go func() { done <- r.load(ctx, b) }()
	for {
		needed := r.needed.Next()
		r.readDemand()
		if !r.isNeeded(b) && r.isAnyAwaited() {
			cancel()
		}
		select {
		case next := <-done:
			return next
		case <-needed:
		case <-r.demand.Changed:
		}
	}
}

func (r *residency) isAnyAwaited() bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	for name, b := range r.active {
		if errors.Is(b.err, errLoading) && !r.unsubmitted[name] && r.isNeeded(b) {
			return true
		}
	}
	return false
}

func (r *residency) usedBytes() int64 {
	if r.Limit == 0 {
		return 0
	}
	return r.Used()
}

func (r *residency) hasRoom(used int64, name string) bool {
	if r.wasFull {
		return float64(used+r.costs[name]) < refillShare*float64(r.Limit)
	}
	return used <= r.Limit
}

func (r *residency) trim() {
	if r.Trim != nil {
		r.Trim()
	}
}

// unloadExcess unloads the recipes that were unused longest, until the process should be within its limit.
func (r *residency) unloadExcess() {
	if r.Limit == 0 || time.Now().Before(r.settledFrom) {
		return
	}
	excess := r.Used() - r.Limit
	if excess <= 0 {
		r.wasOver = false
		r.overLimit.Store(false)
		return
	}
	r.settledFrom = time.Now().Add(r.retireDelay + r.retireDelay/10)
	if !r.wasOver { // it may be garbage, or a burst of frames
		r.wasOver = true
		r.trim()
		return
	}
	r.wasFull = true
	r.readDemand()
	idle := slices.DeleteFunc(r.readyBindings(), r.isNeeded)
	slices.SortFunc(idle, func(a, b *binding) int {
		byUse := r.lastUsed(a.recipe.Name).Compare(r.lastUsed(b.recipe.Name))
		return cmp.Or(byUse, cmp.Compare(b.recipe.Name, a.recipe.Name))
	})
	r.overLimit.Store(len(idle) == 0)
	for _, b := range idle {
		cost := r.engine.Memory(b.recipe, b.model)
		if excess > 0 && r.replaceIf(b, &binding{candidate: b.candidate, err: errUnloaded}) {
			r.log.Info("recipe is unloaded to stay within models.memory_limit", "recipe", b.recipe.Name)
			r.costs[b.recipe.Name] = cost.Own + cost.Shared
			excess -= cost.Own
			r.wasOver = false
		}
	}
}

func (c *Catalog) memoryWarnings() []string {
	if !c.overLimit.Load() {
		return nil
	}
	return []string{fmt.Sprintf("the node needs more than its models.memory_limit of %s for the recipes in use: "+
		"raise the limit, add memory, or end the job orders of idle stations", humanize.IBytes(uint64(c.cfg.Memory.Limit)))}
}
