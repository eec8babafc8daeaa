package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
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

// Demand names the recipes that the plant's stations use now.
type Demand struct {
	// Own names the recipes of this node's stations. They are never unloaded.
	Own []string
	// Cameras names the cameras that send frames to this node. The recipe of each camera's last frame also counts as
	// one of Own, because a camera may name its recipe frame by frame.
	Cameras []inspection.CameraName
	// Running names the recipes of the stations at all nodes. They stay loaded as far as they fit, and idle recipes make
	// room for them.
	Running []string
	// Ordered names the recipes in the job orders of all stations. If there are any, a starting node postpones the idle
	// recipes, so that it is ready sooner.
	Ordered []string
	Changed <-chan struct{} // Changed is closed when any station gets a new job order.
}

const (
	// recentUse is how long a recipe stays loaded after its last frame, even if memory is short.
	recentUse = 10 * time.Second
	// keepForCamera is how long a recipe stays loaded for a camera that has asked for it. The camera uses another node
	// meanwhile, and by default it tries this node again only every 15 s.
	keepForCamera = time.Minute
	// keepForPeer is how long a recipe stays loaded after another node has said that its line depends on this node.
	keepForPeer = 30 * time.Second
	// After memory has run short, recipes are reloaded only up to refillShare of the memory limit. Filling memory right
	// up to the limit would make recipes load and unload over and over.
	refillShare = 0.9
	// refillPause is the shortest time between two reloads of a recipe that this node does not need. It ends the cycle
	// of loading and unloading if the recipe takes more memory than estimated.
	refillPause = 10 * time.Minute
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
	costs       map[string]int64     // the bytes that each unloaded recipe used
	refilledAt  map[string]time.Time // when each recipe was last reloaded because there was room for it
}

// Need requests that a recipe be loaded, because its frames are expected soon. It does not block.
func (c *Catalog) Need(name string) {
	if _, _, err := c.Resolve(name); errors.Is(err, errLoading) {
		c.keepLoaded(name, keepForCamera)
	}
}

// KeepRecipes implements ingest.Models. It loads the named recipes whatever the memory limit says, and keeps them
// loaded for keepForPeer. It does not block.
func (v *Versions) KeepRecipes(names []string) {
	for _, name := range names {
		if r, _, _ := v.catalog.Resolve(name); r != nil {
			v.catalog.keepLoaded(name, keepForPeer)
		}
	}
}

// keepLoaded protects a recipe from being unloaded for at least the given time, and wakes the loader.
func (c *Catalog) keepLoaded(name string, length time.Duration) {
	if until := time.Now().Add(length); until.After(timeIn(&c.keptUntil, name)) {
		c.keptUntil.Store(name, until)
	}
	c.needed.Notify()
}

// touch records that a recipe is in use. Unless isLoaded is set, it also wakes the loader.
func (c *Catalog) touch(name string, isLoaded bool) {
	c.lastUse.Store(name, time.Now())
	if !isLoaded {
		c.needed.Notify()
	}
}

// timeIn returns the time that a map has for a recipe, or the zero time.
func timeIn(times *sync.Map, name string) time.Time {
	stored, _ := times.Load(name)
	at, _ := stored.(time.Time)
	return at
}

// isNeeded reports whether a recipe must be loaded whatever the memory limit says, because one of this node's stations
// uses it, or because a line at another node depends on this node.
func (r *residency) isNeeded(entry *recipeEntry) bool {
	name := entry.recipe.Name
	return time.Since(timeIn(&r.lastUse, name)) < r.recentUse || slices.Contains(r.demand.Own, name) ||
		time.Now().Before(timeIn(&r.keptUntil, name))
}

func (r *residency) isRunning(entry *recipeEntry) bool {
	return slices.Contains(r.demand.Running, entry.recipe.Name)
}

func (r *residency) readDemand() {
	if r.Demand != nil {
		r.demand = r.Demand()
	}
	r.demand.Own = slices.Clip(r.demand.Own)
	r.lastRecipe.Range(func(camera, recipe any) bool {
		//nolint:forcetypeassert // the types are those of Catalog.lastRecipe
		if slices.Contains(r.demand.Cameras, camera.(inspection.CameraName)) {
			r.demand.Own = append(r.demand.Own, recipe.(string))
		} else {
			r.lastRecipe.Delete(camera)
		}
		return true
	})
	r.own.Store(new(r.demand.Own))
}

// OwnRecipes returns the names of the recipes that this node's stations use, as of the last second. The list may contain
// duplicates and empty names, and the caller must not change it.
func (c *Catalog) OwnRecipes() []string {
	if own := c.own.Load(); own != nil {
		return *own
	}
	return nil
}

// queue returns the recipes to load, in this order: those that this node needs, those that run at other nodes, and the
// idle ones. Only the needed recipes are loaded while memory is short. The idle recipes also wait while a starting node
// loads the recipes of the job orders, and while they would take the room of a running recipe.
func (r *residency) queue() []*recipeEntry {
	r.readDemand()
	used := r.usedBytes()
	idleWait := r.roomToMake(used) > 0 || time.Now().Before(r.settledFrom)
	r.mu.Lock()
	defer r.mu.Unlock()
	ordersFirst := r.loadsOrdersFirst()
	var needed, running, changed, idle []*recipeEntry
	for _, name := range r.names() {
		entry := r.active[name]
		if slices.Contains(r.demand.Own, name) {
			r.lastUse.Store(name, time.Now())
		}
		if entry == nil || entry.err == nil {
			continue
		}
		isNeeded := r.isNeeded(entry)
		isRunning := r.isRunning(entry)
		fits := r.shortfall(used, name) <= 0 && (isRunning || !ordersFirst)
		r.reschedule(entry, isNeeded, fits || isRunning && entry.replacesLoaded)
		switch entry = r.active[name]; {
		case r.unsubmitted[name]:
		case isNeeded:
			needed = append(needed, entry)
		case r.staysUnloaded(entry, fits):
		case isRunning:
			running = append(running, entry)
		case !entry.isUnloaded(): // New and changed recipes go before those that were unloaded or postponed.
			changed = append(changed, entry)
		case !idleWait:
			idle = append(idle, entry)
		}
	}
	if ordersFirst {
		r.endStartupIfServed()
	}
	return slices.Concat(needed, running, changed, idle)
}

// loadsOrdersFirst reports whether the node is starting, and a job order names one of its recipes. The caller must hold
// mu.
func (r *residency) loadsOrdersFirst() bool {
	return !r.startupDone && slices.ContainsFunc(r.demand.Ordered, func(name string) bool {
		return r.active[name] != nil
	})
}

// reschedule makes an unloaded recipe due if it is needed, and puts off loading any other recipe that does not fit. The
// caller must hold mu.
func (r *residency) reschedule(entry *recipeEntry, isNeeded, fits bool) {
	switch {
	case isNeeded && entry.isUnloaded():
		r.setEntry(entry.recipe.Name, &recipeEntry{candidate: entry.candidate, err: errLoading})
	case !isNeeded && entry.isDue() && !fits:
		r.setEntry(entry.recipe.Name, &recipeEntry{candidate: entry.candidate, err: errUnloaded})
	}
}

// staysUnloaded reports whether a recipe that this node does not need is unloaded, and must not be reloaded now.
func (r *residency) staysUnloaded(entry *recipeEntry, fits bool) bool {
	return entry.isUnloaded() && !(fits && r.mayRefill(entry.recipe.Name))
}

// endStartupIfServed marks startup as done once every recipe that a station needs has finished loading. Unused recipes
// may still be loading. The caller must hold mu.
func (r *residency) endStartupIfServed() {
	isAwaited := func(name string) bool {
		entry := r.entryOf(name)
		return entry.isDue() && (r.isRunning(entry) || slices.Contains(r.demand.Own, name))
	}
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
			if entry.isUnloaded() && next.err == nil && r.wasFull {
				r.refilledAt[entry.recipe.Name] = time.Now()
			}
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

// shortfall returns how many bytes must be freed before the named recipe may be loaded. It fits if that is not positive.
func (r *residency) shortfall(used int64, name string) int64 {
	if r.wasFull {
		return used + r.costs[name] - int64(refillShare*float64(r.Limit))
	}
	return used - r.Limit
}

func (r *residency) mayRefill(name string) bool {
	at, wasRefilled := r.refilledAt[name]
	return !wasRefilled || time.Since(at) >= refillPause
}

// roomToMake returns how many bytes of idle recipes must be unloaded so that one more running recipe fits. It returns 0
// if all running recipes are loaded, or if unloading all idle recipes would not be enough.
func (r *residency) roomToMake(used int64) (bytes int64) {
	var shortfalls []int64
	r.mu.RLock()
	for _, name := range r.demand.Running {
		if entry := r.active[name]; entry != nil && entry.isUnloaded() && r.mayRefill(name) {
			shortfalls = append(shortfalls, r.shortfall(used, name))
		}
	}
	r.mu.RUnlock()
	if len(shortfalls) == 0 {
		return 0
	}
	var idle int64
	for _, entry := range r.readyEntries() {
		if !r.isNeeded(entry) && !r.isRunning(entry) {
			idle += r.engine.Memory(entry.recipe, entry.model).Own
		}
	}
	if least := slices.Min(shortfalls); least <= idle {
		return max(least, 0)
	}
	return 0
}

func (r *residency) trim() {
	if r.Trim != nil {
		r.Trim()
	}
}

// unloadExcess unloads recipes until the estimated memory use is within the limit, and until a running recipe that
// waits for room fits. Idle recipes go before running ones, and among each the least recently used goes first.
func (r *residency) unloadExcess() {
	if r.Limit == 0 || time.Now().Before(r.settledFrom) {
		return
	}
	r.readDemand()
	used := r.Used()
	excess := max(used-r.Limit, r.roomToMake(used))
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
	spare := slices.DeleteFunc(r.readyEntries(), r.isNeeded)
	slices.SortFunc(spare, func(a, b *recipeEntry) int {
		byUse := timeIn(&r.lastUse, a.recipe.Name).Compare(timeIn(&r.lastUse, b.recipe.Name))
		return cmp.Or(byUse, cmp.Compare(b.recipe.Name, a.recipe.Name))
	})
	r.overLimit.Store(len(spare) == 0)
	idle := slices.DeleteFunc(slices.Clone(spare), r.isRunning)
	running := slices.DeleteFunc(spare, func(entry *recipeEntry) bool { return !r.isRunning(entry) })
	for _, entry := range slices.Concat(idle, running) {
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
		"the node needs more than its models.memory_limit of %s for the recipes of its own stations "+
			"and of the lines that depend on it: "+
			"raise the limit, add memory, or end the job orders of its idle stations",
		humanize.IBytes(uint64(c.cfg.Memory.Limit))).
		With("limit", humanize.IBytes(uint64(c.cfg.Memory.Limit)))}
}
