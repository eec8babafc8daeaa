package catalog

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/models"
)

// The minimum and maximum delay before a recipe that failed to load is retried.
const (
	firstRetry = time.Second
	lastRetry  = time.Minute
)

// backoff implements exponential backoff. The zero value allows an immediate attempt.
type backoff struct {
	pause time.Duration
	next  time.Time
}

func (b backoff) due() bool { return !time.Now().Before(b.next) }

func (b backoff) failed() backoff {
	pause := min(max(2*b.pause, firstRetry), lastRetry)
	return backoff{pause, time.Now().Add(pause)}
}

// followRevisions updates the catalog whenever a recipe gets a new revision, until ctx ends. It never waits for a model
// to load, so that one recipe's slow model cannot delay a simple threshold change in another recipe.
func (c *Catalog) followRevisions(ctx context.Context) {
	for {
		changed := c.plant.Changed()
		c.register(ctx)
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// register brings c.active up to date with the revision log. It replaces the entry of each recipe that has a new
// revision, and removes the entries of retired recipes.
func (c *Catalog) register(ctx context.Context) {
	for _, rev := range c.plant.AllActive(inspection.RevisionRecipe) {
		c.mu.RLock()
		old := c.active[rev.Name]
		c.mu.RUnlock()
		switch {
		case old.serves(rev):
		case recipe.IsRetirement(rev):
			c.replace(rev.Name, nil)
			c.log.Info("recipe is retired", "recipe", rev.Name, "by", rev.Author, "reason", rev.Reason)
		default:
			n, err := c.newCandidate(ctx, rev)
			if err != nil {
				c.logFailure(n.recipe, err)
				c.replace(rev.Name, &recipeEntry{candidate: n, err: err})
			} else if !c.takeOver(ctx, n, old) {
				c.replace(rev.Name, &recipeEntry{candidate: n, err: errLoading})
			}
		}
	}
}

// parseRevision parses a revision without loading its template data. On error, it also returns a placeholder recipe
// that only identifies the revision.
func parseRevision(rev inspection.ConfigRevision) (candidate, error) {
	r, err := recipe.FromRevision(rev)
	if err != nil { // the revision may have been written by a later version of Assay
		r = &inspection.Recipe{
			Name:        rev.Name,
			Revision:    rev.Number,
			Digest:      rev.Digest,
			PartTimeout: inspection.DefaultPartTimeout,
		}
	}
	return candidate{recipe: r, revision: rev}, err
}

// newCandidate parses a recipe revision and loads its template images. On error it still returns a candidate, which
// cannot inspect frames but supplies their fallback verdict.
func (c *Catalog) newCandidate(ctx context.Context, rev inspection.ConfigRevision) (candidate, error) {
	n, err := parseRevision(rev)
	if err != nil {
		return n, err
	}
	inMemory := c.templatesInMemory(rev.Name)
	for key, t := range n.recipe.Reference.Templates {
		if known := inMemory[t.Digest]; known != nil {
			t.Data = known
		}
		if t.Data == nil {
			if t.Data, err = c.plant.Attachment(ctx, t.Digest); err != nil {
				return n, err
			}
		}
		n.recipe.Reference.Templates[key] = t
	}
	return n, nil
}

// templatesInMemory returns the template images that are already loaded for a recipe or its file, keyed by digest.
func (c *Catalog) templatesInMemory(name string) map[string][]byte {
	c.mu.RLock()
	defer c.mu.RUnlock()
	images := map[string][]byte{}
	add := func(r *inspection.Recipe) {
		for _, t := range r.Reference.Templates {
			images[t.Digest] = t.Data
		}
	}
	if entry := c.active[name]; entry != nil {
		add(entry.recipe)
	}
	for _, f := range c.files {
		if f.Defines == name && f.Recipe != nil {
			add(f.Recipe)
		}
	}
	return images
}

// takeOver is a fast path for switching a recipe from revision `old` to n. If both use the same models and templates,
// nothing needs to be loaded. It reports whether it made the switch.
func (c *Catalog) takeOver(ctx context.Context, n candidate, old *recipeEntry) bool {
	otherModels := old == nil || old.err != nil || !slices.Equal(old.recipe.Models(), n.recipe.Models())
	otherInputs := otherModels || !old.recipe.SameReference(n.recipe)
	if otherInputs || c.versions != nil && old.model != n.recipe.ResolveModels(c.resolve) {
		return false
	}
	model, err := c.engine.PrepareOn(ctx, n.recipe, old.model.Version)
	if err != nil {
		return false // Catalog.load will try again and report the error.
	}
	next := &recipeEntry{candidate: n, model: model}
	if !c.replaceIf(old, next) { // Give up if a concurrent model activation has replaced `old`.
		c.engine.Release(n.recipe, model)
		return false
	}
	// loadSizes queries the database, so run it in the background, where it cannot delay the next recipe change.
	c.wg.Go(func() {
		c.loadSizes(ctx, n.recipe)
		c.logActive(next)
	})
	return true
}

// replace sets a recipe's entry in c.active, or removes the entry if `next` is nil.
func (c *Catalog) replace(name string, next *recipeEntry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.setEntry(name, next)
}

// replaceIf is a compare-and-swap on a recipe's entry in c.active. It stores `next` only if the entry is still `old`,
// and reports whether it did.
func (c *Catalog) replaceIf(old, next *recipeEntry) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	name := old.recipe.Name
	if c.active[name] != old {
		return false
	}
	c.setEntry(name, next)
	return true
}

// setEntry sets a recipe's entry in c.active, or removes the entry if `next` is nil. The previous entry is unloaded
// after a delay. The caller must hold mu.
func (c *Catalog) setEntry(name string, next *recipeEntry) {
	if old := c.active[name]; old != nil && old.err == nil {
		c.wg.Go(func() { c.retire(old) })
		if next != nil {
			next.replacesLoaded = true
		}
	}
	if c.active[name] = next; next == nil {
		delete(c.active, name)
	}
	delete(c.pending, name)
	c.notifyChanged()
}

// loadRecipes prepares the recipes that are not ready, until ctx ends.
func (c *Catalog) loadRecipes(ctx context.Context) {
	tick := time.NewTicker(firstRetry)
	defer tick.Stop()
	retries := map[*recipeEntry]backoff{}
	modelsChanged := c.modelsChanged.Next()
	r := residency{Catalog: c, Memory: c.cfg.Memory, costs: map[string]int64{}, refilledAt: map[string]time.Time{}}
	isDue := func(entry *recipeEntry) bool { return errors.Is(entry.err, errLoading) || retries[entry].due() }
	for ctx.Err() == nil {
		select {
		case <-modelsChanged:
			modelsChanged = c.modelsChanged.Next()
			clear(retries)
			c.expectModels()
		default:
		}
		changed := c.changed.Next()
		needed := c.needed.Next()
		r.unloadExcess()
		waiting := r.queue()
		maps.DeleteFunc(retries, func(entry *recipeEntry, _ backoff) bool { return !slices.Contains(waiting, entry) })
		// Load one recipe per iteration, because a new job order may change the priorities.
		if i := slices.IndexFunc(waiting, isDue); i >= 0 {
			next := r.loadOrYield(ctx, waiting[i])
			retries[next] = retries[waiting[i]].failed()
			if next.err == nil {
				r.trim()
			}
			continue
		}
		select {
		case <-changed:
		case <-needed:
		case <-r.demand.Changed:
		case <-tick.C:
		case <-modelsChanged:
		case <-ctx.Done():
			return
		}
	}
}

// expectModels marks the recipes whose model was missing as loading again, so that their frames wait instead of
// failing. Call it when a new model may have become available.
func (c *Catalog) expectModels() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, entry := range c.active {
		if errors.Is(entry.err, inspection.ErrUnknownModel) || errors.Is(entry.err, models.ErrFetching) {
			c.setEntry(name, &recipeEntry{candidate: entry.candidate, err: errLoading})
		}
	}
}

// load loads the templates and model of the entry's recipe. It replaces `entry` in c.active with a new entry that
// records the outcome, and returns that entry. If nothing was replaced, it returns `entry`.
func (c *Catalog) load(ctx context.Context, entry *recipeEntry) *recipeEntry {
	if errors.Is(entry.err, errLoading) {
		c.loadSizes(ctx, entry.recipe)
	}
	done, err := c.lockSwitch(ctx)
	if err != nil {
		return entry
	}
	defer done()
	// Refresh the model versions first, because a new version may have been activated together with this revision.
	if c.versions != nil {
		c.versions.registry.Refresh()
	}
	next := &recipeEntry{}
	if next.candidate, next.err = c.newCandidate(ctx, entry.revision); next.err == nil {
		next.model, next.err = c.engine.Prepare(ctx, next.recipe)
	}
	switch {
	case next.err != nil && next.err.Error() == entry.err.Error():
		return entry
	case ctx.Err() != nil || !c.replaceIf(entry, next):
		if next.err == nil {
			c.engine.Release(next.recipe, next.model)
		}
		return entry
	case next.err != nil:
		c.logFailure(next.recipe, next.err)
	default:
		c.logActive(next)
	}
	return next
}

func (c *Catalog) logFailure(r *inspection.Recipe, err error) {
	c.log.Error("recipe cannot judge", "recipe", r.Name, "revision", r.Revision, "error", err)
}

func (c *Catalog) logActive(entry *recipeEntry) {
	r := entry.recipe
	c.log.Info("recipe is active",
		"recipe", r.Name, "revision", r.Revision, "model", entry.model.Name, "version", entry.model.Version)
	if advice := c.sizes.missingSizeHint(r); advice != "" {
		c.log.Warn("recipe lacks image.size", "recipe", r.Name, "advice", advice)
	}
}

// retire waits for retireDelay and then unloads a recipe revision that has been replaced. If the node shuts down first,
// frames may still be using the revision, so retire leaves it for the engine's Close to unload.
func (c *Catalog) retire(old *recipeEntry) {
	timer := time.NewTimer(c.retireDelay)
	defer timer.Stop()
	select {
	case <-timer.C:
		c.engine.Release(old.recipe, old.model)
	case <-c.done:
	}
}
