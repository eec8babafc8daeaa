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
	// warmLifetime is how long a version stays ready for an activation that does not come.
	warmLifetime = activationWait + 3*time.Minute
	// sourceRetry is the pause before Warm looks again for a node that has the version.
	sourceRetry = time.Second
	// sourceRetries bounds that. A node that is cut off from the database finds none, and a command waits for it.
	sourceRetries = 10
)

// warmVersion is a version that is loaded and prepared for the recipes that would follow it, so that its activation
// holds up no frame.
type warmVersion struct {
	release  func()
	bindings []*binding
	expires  time.Time
}

// Run keeps the recipes on the versions that the plant has activated, until ctx ends.
func (v *Versions) Run(ctx context.Context) {
	expiry := time.NewTicker(time.Minute)
	defer expiry.Stop()
	models := v.registry.Changed()
	v.catalog.ModelsChanged()
	for {
		recipes := v.catalog.changed.Next() // one may have been prepared for the version that was just replaced
		v.follow()
		select {
		case <-models:
			models = v.registry.Changed()
			v.follow() // first, so that the catalog need not prepare what is warm
			v.catalog.ModelsChanged()
		case <-recipes:
		case <-expiry.C:
		case <-ctx.Done():
			return
		}
	}
}

// follow switches the recipes whose version is no longer the plant's. Where the new one is not warm, frames wait for it
// until their deadline, and then get the fallback: the old version may have been replaced because it misses defects.
func (v *Versions) follow() {
	c := v.catalog
	v.mu.Lock()
	defer v.mu.Unlock()
	// Each model is resolved once, so that a version is either installed or waited for.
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
			var current []*binding
			w.bindings = slices.DeleteFunc(w.bindings, func(b *binding) bool {
				// Another model of the recipe may have been replaced since it was warmed.
				isCurrent := b.model == b.recipe.ResolveModels(resolve)
				if isCurrent {
					current = append(current, b)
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
			w.release()
		}
		return expired
	})
	for _, b := range c.readyBindings() {
		outdated := b.model != b.recipe.ResolveModels(resolve)
		if outdated && c.replaceIf(b, &binding{candidate: b.candidate, err: errLoading}) {
			c.log.Info("recipe waits for the model version that is active now", "recipe", b.recipe.Name)
		}
	}
}

func (c *Catalog) readyBindings() []*binding {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.DeleteFunc(slices.Collect(maps.Values(c.active)), func(b *binding) bool {
		return b.err != nil
	})
}

// warmUp loads, warms and checks a version, prepares it for every recipe that does not pin one, and keeps it for
// follow.
func (v *Versions) warmUp(ctx context.Context, ref inspection.ModelRef) error {
	c := v.catalog
	_, release, err := c.engine.Retain(ctx, ref.Name, ref.Version)
	if err != nil {
		return err
	}
	bindings, err := c.prepareOn(ctx, ref)
	if err != nil {
		c.releaseAll(bindings)
		release()
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.replaceWarm(ref, &warmVersion{
		release:  release,
		bindings: bindings,
		expires:  time.Now().Add(warmLifetime),
	})
	return nil
}

// replaceWarm releases what is kept of a version, and keeps next, which may be nil. mu is held.
func (v *Versions) replaceWarm(ref inspection.ModelRef, next *warmVersion) {
	if old := v.warm[ref]; old != nil {
		v.catalog.releaseAll(old.bindings)
		old.release()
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

// preloadPeers has the other nodes load the versions that a working recipe is about to change to, so that their frames
// need not wait for them.
func (c *Catalog) preloadPeers(ctx context.Context, next draft.ResolvedRecipe) {
	_, before, notReady := c.Resolve(next.Recipe.Name)
	if c.versions == nil || notReady != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, recipeWait)
	defer cancel()
	for _, one := range next.Model.Members() {
		if slices.Contains(before.Members(), one) {
			continue
		}
		for node, err := range c.versions.peers.WarmModel(ctx, one, true) {
			c.log.Warn("a node is not ready for a recipe's new model",
				"recipe", next.Recipe.Name, "node", node, "error", err)
		}
	}
}

// preload keeps a version loaded for a revision of a recipe that is about to come.
func (v *Versions) preload(ctx context.Context, ref inspection.ModelRef) error {
	_, release, err := v.catalog.engine.Retain(ctx, ref.Name, ref.Version)
	if err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.preloaded = append(v.preloaded, &warmVersion{release: release, expires: time.Now().Add(warmLifetime)})
	return nil
}

// Warm implements ingest.Models. It fetches a version that another node is about to activate, and warms it if recipes
// would follow it. The error wraps inspection.ErrRefused if recipes that judge now would stop, and else ErrNotReady.
// With forRecipe it only loads the version, and returns any error as it is.
func (v *Versions) Warm(ctx context.Context, ref inspection.ModelRef, forRecipe bool) error {
	if ref.Version == "" { // an add-on, which no recipe follows
		return retryUnready(ctx, sourceRetry, func() error { return v.registry.ObtainAddon(ctx, ref.Name) })
	}
	err := retryUnready(ctx, sourceRetry, func() error { // this node may have just joined, and not know the holder yet
		_, err := v.registry.Obtain(ctx, ref.Name, ref.Version)
		return err
	})
	if errors.Is(err, inspection.ErrNotReady) {
		return err
	}
	if forRecipe {
		if err != nil {
			return err
		}
		return v.preload(ctx, ref)
	}
	following := v.catalog.outdatedBindings(ref)
	if err == nil && len(following) > 0 {
		err = v.warmUp(ctx, ref)
		v.follow() // the activation may not have waited
	}
	if err == nil {
		return nil
	}
	// err is not wrapped: the caller tells these two cases apart by the code.
	isLoaded := func(b *binding) bool { return b.err == nil }
	if ctx.Err() == nil && slices.ContainsFunc(following, isLoaded) {
		return fmt.Errorf("%w: it cannot judge with %s@%s, so its lines would stop (%s)",
			inspection.ErrRefused, ref.Name, ref.Version, err.Error())
	}
	return fmt.Errorf("%w: %s", inspection.ErrNotReady, err.Error())
}

// retryUnready repeats try while it returns inspection.ErrNotReady, at most sourceRetries times.
func retryUnready(ctx context.Context, pause time.Duration, try func() error) error {
	for retries := 0; ; retries++ {
		err := try()
		if !errors.Is(err, inspection.ErrNotReady) || retries == sourceRetries || !syncutil.Sleep(ctx, pause) {
			return err
		}
	}
}
