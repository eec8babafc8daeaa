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

// Memory configures which recipes stay loaded. The zero value keeps all of them loaded.
type Memory struct {
	Limit int64        // in bytes; 0 means no limit
	Used  func() int64 // returns the process's memory use; required if Limit is set
	Trim  func()       // gives freed memory back to the system; may be nil
	// Demand, if not nil, returns the recipes that the stations currently need. It must not call back into the Catalog.
	Demand func() Demand
}

// Demand names the recipes that the plant's stations need now, at any node.
type Demand struct {
	Ordered, OfCameras []string
	Changed            <-chan struct{} // Changed is closed when any station gets a new job order.
}

const (
	// recentUse is how long a recipe stays loaded after its last frame, even if memory is short. This protects recipes
	// that are in use but missing from Memory.Demand, because cameras name them frame by frame.
	recentUse = 10 * time.Second
	// After memory has run short, idle recipes are reloaded only up to refillShare of the memory limit. Filling memory
	// right up to the limit would make recipes load and unload over and over.
	refillShare = 0.9
)

// errUnloaded means that loading a recipe has been put off to save memory. It wraps errLoading, so that a frame that
// needs the recipe waits for it to load.
var errUnloaded = fmt.Errorf("%w", errLoading)

func (entry *recipeEntry) isUnloaded() bool { return errors.Is(entry.err, errUnloaded) }

// isDue reports whether the recipe is being loaded or is queued for loading.
func (entry *recipeEntry) isDue() bool {
	return errors.Is(entry.err, errLoading) && !entry.isUnloaded()
}

// modelOf returns the model versions that the entry's recipe uses. For an unloaded recipe, it returns the versions that
// would be loaded.
func (c *Catalog) modelOf(entry *recipeEntry) inspection.ModelRef {
	if entry.isUnloaded() {
		return entry.recipe.ResolveModels(c.resolve)
	}
	return entry.model
}

// residency decides which recipes are kept in memory. It is used only by loadRecipes.
type residency struct {
	*Catalog
	Memory
	demand  Demand
	wasFull bool
	wasOver bool // memory was over the limit at the previous check
	// settledFrom is the earliest time for the next memory check. By then, recently unloaded recipes will have freed
	// their memory.
	settledFrom time.Time
	costs       map[string]int64 // the bytes that each unloaded recipe used
}

// Need requests that a recipe be loaded, because its frames are expected soon. It does not block.
func (c *Catalog) Need(name string) {
	if _, _, err := c.Resolve(name); name != "" && errors.Is(err, errLoading) {
		c.touch(name, false)
	}
}

// touch records that a recipe is in use. Unless isLoaded is set, it also wakes the loader.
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

func (r *residency) isNeeded(entry *recipeEntry) bool {
	return time.Since(r.lastUsed(entry.recipe.Name)) < r.recentUse || r.isNamed(entry.recipe.Name)
}

func (r *residency) isNamed(name string) bool {
	return slices.Contains(r.demand.Ordered, name) || slices.Contains(r.demand.OfCameras, name)
}

func (r *residency) readDemand() {
	if r.Demand != nil {
		r.demand = r.Demand()
	}
}

// queue returns the recipes to load. Recipes that stations need now come first. The rest are left out if memory is
// short, or if a starting node is still loading the recipes for its job orders.
func (r *residency) queue() []*recipeEntry {
	r.readDemand()
	used := r.usedBytes()
	r.mu.Lock()
	defer r.mu.Unlock()
	ordersFirst := !r.startupDone && slices.ContainsFunc(r.demand.Ordered, func(name string) bool {
		return r.active[name] != nil
	})
	var needed, others []*recipeEntry
	for _, name := range r.names() {
		entry := r.active[name]
		if r.isNamed(name) {
			r.lastUse.Store(name, time.Now())
		}
		if entry == nil || entry.err == nil {
			continue
		}
		isNeeded := r.isNeeded(entry)
		switch {
		case isNeeded && entry.isUnloaded():
			r.setEntry(name, &recipeEntry{candidate: entry.candidate, err: errLoading})
		case !isNeeded && entry.isDue() && (ordersFirst || !r.hasRoom(used, name)):
			r.setEntry(name, &recipeEntry{candidate: entry.candidate, err: errUnloaded})
		}
		switch entry = r.active[name]; {
		case r.unsubmitted[name]:
		case isNeeded:
			needed = append(needed, entry)
		case !entry.isUnloaded() || !ordersFirst && r.hasRoom(used, name):
			others = append(others, entry)
		}
	}
	if ordersFirst {
		r.endStartupIfServed()
	}
	// Load new and changed recipes before the recipes that were unloaded or postponed.
	due := slices.DeleteFunc(slices.Clone(others), (*recipeEntry).isUnloaded)
	return slices.Concat(
		needed,
		due,
		slices.DeleteFunc(others, func(entry *recipeEntry) bool { return !entry.isUnloaded() }),
	)
}

// endStartupIfServed marks startup as done once every recipe that a station needs has finished loading. Unused recipes
// may still be loading. The caller must hold mu.
func (r *residency) endStartupIfServed() {
	isAwaited := func(name string) bool { return r.isNamed(name) && r.entryOf(name).isDue() }
	if r.scanned && !slices.ContainsFunc(r.names(), isAwaited) {
		r.startupDone = true
		r.notifyChanged()
	}
}

// loadOrYield loads the entry's recipe. Loading an unused recipe has low priority, and is cancelled as soon as a
// station is waiting for another recipe.
func (r *residency) loadOrYield(ctx context.Context, entry *recipeEntry) *recipeEntry {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan *recipeEntry)
	go func() { done <- r.load(ctx, entry) }()
	for {
		needed := r.needed.Next()
		r.readDemand()
		if !r.isNeeded(entry) && r.isAnyAwaited() {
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
	for name, entry := range r.active {
		if errors.Is(entry.err, errLoading) && !r.unsubmitted[name] && r.isNeeded(entry) {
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

// unloadExcess unloads the least recently used recipes until the estimated memory use is within the limit.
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
	// Do not unload any recipe yet, because the excess may just be garbage or a burst of frames. Return unused memory
	// to the OS, and see whether the next check is still over the limit.
	if !r.wasOver {
		r.wasOver = true
		r.trim()
		return
	}
	r.wasFull = true
	r.readDemand()
	idle := slices.DeleteFunc(r.readyEntries(), r.isNeeded)
	slices.SortFunc(idle, func(a, entry *recipeEntry) int {
		byUse := r.lastUsed(a.recipe.Name).Compare(r.lastUsed(entry.recipe.Name))
		return cmp.Or(byUse, cmp.Compare(entry.recipe.Name, a.recipe.Name))
	})
	r.overLimit.Store(len(idle) == 0)
	for _, entry := range idle {
		cost := r.engine.Memory(entry.recipe, entry.model)
		if excess > 0 && r.replaceIf(entry, &recipeEntry{candidate: entry.candidate, err: errUnloaded}) {
			r.log.Info("recipe is unloaded to stay within models.memory_limit", "recipe", entry.recipe.Name)
			r.costs[entry.recipe.Name] = cost.Own + cost.Shared
			excess -= cost.Own
			r.wasOver = false
		}
	}
}

func (c *Catalog) memoryWarnings() []inspection.Problem {
	if !c.overLimit.Load() {
		return nil
	}
	return []inspection.Problem{inspection.Problemf("MEMORY_OVER_LIMIT",
		"the node needs more than its models.memory_limit of %s for the recipes in use: "+
			"raise the limit, add memory, or end the job orders of idle stations",
		humanize.IBytes(uint64(c.cfg.Memory.Limit))).
		With("limit", humanize.IBytes(uint64(c.cfg.Memory.Limit)))}
}
