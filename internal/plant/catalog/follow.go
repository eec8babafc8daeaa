package catalog

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/plant/draft"
)

const (
	// warmLifetime is how long a warmed-up model version stays loaded if it is not activated.
	warmLifetime = activationWait + 3*time.Minute
	// sourceRetry is the pause between attempts to fetch a model version from another node.
	sourceRetry = time.Second
	// sourceRetries is how many times Warm retries fetching a model version. Without a limit, a node that cannot reach
	// the database would retry for ever while a user waits.
	sourceRetries = 10
)

// warmVersion is a model version that is loaded and prepared for its recipes in advance, so that activating it does not
// delay any frame.
type warmVersion struct {
	freeModels func()
	entries    []*recipeEntry
	expires    time.Time
}

// Run switches recipes to newly activated model versions until ctx ends.
func (v *Versions) Run(ctx context.Context) {
	expiry := time.NewTicker(time.Minute)
	defer expiry.Stop()
	models := v.registry.Changed()
	v.catalog.ModelsChanged()
	for {
		// A recipe may finish loading just after its model version has been replaced. So watch the recipes as well as
		// the models.
		recipes := v.catalog.changed.Next()
		v.follow()
		select {
		case <-models:
			models = v.registry.Changed()
			// Call follow first, to install any model versions that are already preloaded. Otherwise ModelsChanged
			// would load them a second time.
			v.follow()
			v.catalog.ModelsChanged()
		case <-recipes:
		case <-expiry.C:
		case <-ctx.Done():
			return
		}
	}
}

// follow switches each recipe to the active versions of its models. While a new version is loading, frames wait for it,
// and get the fallback verdict if they time out. They never use the old version, which may have been replaced because
// it overlooked defects.
func (v *Versions) follow() {
	c := v.catalog
	v.mu.Lock()
	defer v.mu.Unlock()
	// Resolve each model only once, so that the steps below agree on the active version even if it changes meanwhile.
	wanted := map[inspection.ModelSelector]inspection.ModelRef{}
	resolve := func(s inspection.ModelSelector) inspection.ModelRef {
		if _, ok := wanted[s]; !ok {
			wanted[s] = v.registry.Resolve(s)
		}
		return wanted[s]
	}
	for ref, w := range v.warm {
		switch {
		case resolve(inspection.ModelSelector{Name: ref.Name}) == ref:
			var current []*recipeEntry
			w.entries = slices.DeleteFunc(w.entries, func(entry *recipeEntry) bool {
				// A recipe can use several models. Install the preloaded recipe `entry` only if all of its model
				// versions are still the active ones.
				isCurrent := entry.model == entry.recipe.ResolveModels(resolve)
				if isCurrent {
					current = append(current, entry)
				}
				return isCurrent
			})
			c.installAll(current)
			v.replaceWarm(ref, nil)
		case time.Now().After(w.expires):
			v.replaceWarm(ref, nil)
		}
	}
	v.preloaded = slices.DeleteFunc(v.preloaded, func(w *warmVersion) bool {
		expired := time.Now().After(w.expires)
		if expired {
			w.freeModels()
		}
		return expired
	})
	for _, entry := range c.readyEntries() {
		outdated := entry.model != entry.recipe.ResolveModels(resolve)
		if outdated && c.replaceIf(entry, &recipeEntry{candidate: entry.candidate, err: errLoading}) {
			c.log.Info("recipe waits for the model version that is active now", "recipe", entry.recipe.Name)
		}
	}
}

func (c *Catalog) readyEntries() []*recipeEntry {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.DeleteFunc(slices.Collect(maps.Values(c.active)), func(entry *recipeEntry) bool {
		return entry.err != nil
	})
}

// warmUp loads and checks model version ref before it is activated, and prepares the outdated recipes with it. They are
// kept in v.warm until v.follow switches to them.
func (v *Versions) warmUp(ctx context.Context, ref inspection.ModelRef, outdated []*recipeEntry) error {
	c := v.catalog
	_, release, err := c.engine.Retain(ctx, ref.Name, ref.Version)
	if err != nil {
		return err
	}
	entries, err := c.prepareOn(ctx, ref, outdated)
	if err != nil {
		c.freeModels(entries)
		release()
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.replaceWarm(ref, &warmVersion{
		freeModels: release,
		entries:    entries,
		expires:    time.Now().Add(warmLifetime),
	})
	return nil
}

// replaceWarm replaces a preloaded model version with `next`, and frees the old entry. A nil `next` just removes the
// entry. The caller must hold mu.
func (v *Versions) replaceWarm(ref inspection.ModelRef, next *warmVersion) {
	if old := v.warm[ref]; old != nil {
		v.catalog.freeModels(old.entries)
		old.freeModels()
		delete(v.warm, ref)
	}
	if next != nil {
		v.warm[ref] = next
	}
}

func (v *Versions) discard(ref inspection.ModelRef) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.replaceWarm(ref, nil)
}

// preloadPeers asks the other nodes to load the models that `next` will newly need, so that frames do not wait when the
// recipe switches to `next`. It does nothing if the current recipe cannot judge.
func (c *Catalog) preloadPeers(ctx context.Context, next draft.ResolvedRecipe) {
	current, before, notReady := c.Resolve(next.Recipe.Name)
	switch {
	case c.versions == nil:
		return
	case errors.Is(notReady, errUnloaded): // Other nodes may still have the recipe loaded.
		before = current.ResolveModels(c.resolve)
	case notReady != nil:
		return
	}
	ctx, cancel := context.WithTimeout(ctx, recipeWait)
	defer cancel()
	for _, one := range next.Model.Members() {
		if slices.Contains(before.Members(), one) {
			continue
		}
		for node, err := range c.versions.peers.WarmModel(ctx, one, next.Recipe.Name) {
			c.log.Warn("a node is not ready for a recipe's new model",
				"recipe", next.Recipe.Name, "node", node, "error", err)
		}
	}
}

// preload loads a model version in advance, for a recipe revision that is about to need it. The version stays loaded
// for warmLifetime.
func (v *Versions) preload(ctx context.Context, ref inspection.ModelRef) error {
	_, release, err := v.catalog.engine.Retain(ctx, ref.Name, ref.Version)
	if err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.preloaded = append(v.preloaded, &warmVersion{freeModels: release, expires: time.Now().Add(warmLifetime)})
	return nil
}

// Warm fetches a model version that another node is about to activate, and loads it if a recipe will use it. Recipes
// that this node has unloaded to save memory do not count. Warm implements ingest.Models. A failure wraps
// inspection.ErrRefused if the activation would break a working recipe, and ErrNotReady otherwise.
//
// If the version is needed for an edit of a recipe rather than for an activation, give that recipe's name. Warm then
// returns any error unchanged.
func (v *Versions) Warm(ctx context.Context, ref inspection.ModelRef, recipe string) error {
	// A reference without a version names an add-on, which only needs to be fetched.
	if ref.Version == "" {
		return retryUnready(ctx, sourceRetry, func() error { return v.registry.ObtainAddon(ctx, ref.Name) })
	}
	// Retry, because a node that has just joined may not yet know the peer that has the files.
	err := retryUnready(ctx, sourceRetry, func() error {
		_, err := v.registry.Obtain(ctx, ref.Name, ref.Version)
		return err
	})
	if errors.Is(err, inspection.ErrNotReady) {
		return err
	}
	if recipe != "" {
		if _, _, state := v.catalog.Resolve(recipe); err != nil || errors.Is(state, errUnloaded) {
			return err
		}
		return v.preload(ctx, ref)
	}
	following := slices.DeleteFunc(v.catalog.outdatedEntries(ref), (*recipeEntry).isUnloaded)
	if err == nil && len(following) > 0 {
		err = v.warmUp(ctx, ref, following)
		v.follow() // the version may have been activated during the warm-up
	}
	if err == nil {
		return nil
	}
	// Don't wrap err, because the caller distinguishes the two cases below by their error code.
	isLoaded := func(entry *recipeEntry) bool { return entry.err == nil }
	if ctx.Err() == nil && slices.ContainsFunc(following, isLoaded) {
		return fmt.Errorf("%w: it cannot judge with %s@%s, so its lines would stop (%s)",
			inspection.ErrRefused, ref.Name, ref.Version, err.Error())
	}
	return fmt.Errorf("%w: %s", inspection.ErrNotReady, err.Error())
}

// retryUnready calls `try`, and retries up to sourceRetries times while the error is inspection.ErrNotReady.
func retryUnready(ctx context.Context, pause time.Duration, try func() error) error {
	for retries := 0; ; retries++ {
		err := try()
		if !errors.Is(err, inspection.ErrNotReady) || retries == sourceRetries || !syncutil.Sleep(ctx, pause) {
			return err
		}
	}
}
