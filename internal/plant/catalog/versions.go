package catalog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/catalog/registry"
)

// lockSwitch acquires the lock that allows only one switch of a recipe revision or model version at a time. The error
// is ctx's error, or inspection.ErrClosed after Run has ended.
func (c *Catalog) lockSwitch(ctx context.Context) (done func(), err error) {
	select {
	case c.switchLock <- struct{}{}:
		return func() { <-c.switchLock }, nil
	case <-c.done:
		return nil, fmt.Errorf("recipes: %w", inspection.ErrClosed)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// shutdown blocks new activations and waits for the one in progress.
func (c *Catalog) shutdown() {
	close(c.done)
	c.switchLock <- struct{}{}
	c.wg.Wait()
}

// untilShutdown returns a child of ctx that is also cancelled when Run ends. If Run has already ended, it returns
// inspection.ErrClosed.
func (c *Catalog) untilShutdown(ctx context.Context) (context.Context, context.CancelFunc, error) {
	select {
	case <-c.done:
		return nil, nil, fmt.Errorf("recipes: %w", inspection.ErrClosed)
	default:
	}
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-c.done:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel, nil
}

// Timeouts for waiting until the other nodes have loaded a model. The timeout for a rollback is short, because a
// rollback is urgent.
const (
	activationWait = 2 * time.Minute
	recipeWait     = 30 * time.Second
	rollbackWait   = 10 * time.Second
)

// Peers asks the other nodes of a cluster to load a model. See the implementation, cluster.Peers, for details.
type Peers interface {
	WarmModel(ctx context.Context, ref inspection.ModelRef, recipe string) map[string]error
}

// Versions adds and removes the plant's model versions, and switches the catalog's recipes to the versions that a release
// activates. It implements api.Versions and ingest.Models, and is safe for concurrent use.
type Versions struct {
	catalog  *Catalog
	registry *registry.Registry
	peers    Peers

	activating chan struct{} // semaphore: this node makes one activation at a time

	// mu guards `warm` and `preloaded`. It is also held while recipes are switched to new model versions.
	mu   sync.Mutex
	warm map[inspection.ModelRef]*warmVersion
	// preloaded lists model versions that were loaded in advance, because an upcoming recipe edit will use them.
	preloaded []*warmVersion
}

// NewVersions returns a Versions and attaches it to c. The catalog must have been created with r's model repository.
// Call NewVersions before c.Run.
func NewVersions(c *Catalog, r *registry.Registry, peers Peers) *Versions {
	c.versions = &Versions{
		catalog:    c,
		registry:   r,
		peers:      peers,
		activating: make(chan struct{}, 1),
		warm:       map[inspection.ModelRef]*warmVersion{},
	}
	return c.versions
}

// BeginUpload implements api.Versions.
func (v *Versions) BeginUpload(by inspection.Activation) (inspection.ModelUpload, error) {
	return v.registry.BeginUpload(by)
}

// Activations returns a model's activation history, newest first.
func (v *Versions) Activations(name string) []inspection.Activation {
	return v.registry.Activations(name)
}

// NextVersion returns a version number higher than any that the model has ever had.
func (v *Versions) NextVersion(name string) string {
	return v.registry.NextVersion(name)
}

// SendFile implements ingest.Models.
func (v *Versions) SendFile(digest, name string, w io.Writer) error {
	return v.registry.SendFile(digest, name, w)
}

// turn is a handle on the semaphore Versions.activating that makes acquiring and releasing idempotent. The zero value
// does not hold the semaphore.
type turn struct{ taken chan struct{} }

// take acquires the semaphore, unless t already holds it.
func (t *turn) take(ctx context.Context, v *Versions) error {
	if t.taken != nil {
		return nil
	}
	select {
	case v.activating <- struct{}{}:
		t.taken = v.activating
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (t *turn) end() {
	if t.taken != nil {
		<-t.taken
		t.taken = nil
	}
}

// warmAll preloads a draft's model versions on all nodes. Nodes that were not ready in time are noted in r.warnings. It
// returns the versions that work with the current recipes. The caller must later pass each returned version to
// v.discard, to free its memory.
func (v *Versions) warmAll(ctx context.Context, r *releaseAttempt) (warm []inspection.ModelRef, err error) {
	for _, ref := range r.draft.Models {
		switch err := v.warmUp(ctx, ref, v.catalog.outdatedEntries(ref)); {
		case err != nil && len(r.draft.Recipes) > 0 && ctx.Err() == nil:
			// warmUp tried the model with the active recipes, which this draft is about to change. Ignore the error,
			// because the model has already been tried with the draft's recipes.
			continue
		case err != nil:
			return warm, err
		}
		warm = append(warm, ref)
		if !r.activates(ref) {
			continue
		}
		if r.warnings[ref.Name], err = v.warmPeers(ctx, ref, r.act()); err != nil {
			return warm, err
		}
	}
	return warm, nil
}

// warmPeers asks the other running nodes to preload a model version, and returns a warning about any that were not
// ready in time.
//
// If a node cannot run the version at all, activating it would stop that node's production lines. This is an error,
// except in a rollback, where it is only a warning.
func (v *Versions) warmPeers(
	ctx context.Context,
	ref inspection.ModelRef,
	act inspection.ActivationKind,
) (warning string, _ error) {
	wait := activationWait
	if act == inspection.ActivationRollback {
		wait = rollbackWait
	}
	waiting, cancel := context.WithTimeoutCause(ctx, wait, fmt.Errorf("it took more than %v", wait))
	defer cancel()
	failed := v.peers.WarmModel(waiting, ref, "")
	var warnings []string
	for _, node := range slices.Sorted(maps.Keys(failed)) {
		err := failed[node]
		if errors.Is(err, inspection.ErrRefused) && act != inspection.ActivationRollback {
			return "", fmt.Errorf("node %s: %w: fix the problem, or stop that node", node, err)
		}
		warnings = append(warnings,
			fmt.Sprintf("node %s was not ready for the version, and gives no PASS until it is (%v)", node, err))
	}
	return strings.Join(warnings, "; "), ctx.Err()
}

// prepareOn gets ready to activate the model version ref. It prepares each of the given recipes with that version, and
// returns the new entries. A recipe that was unloaded to save memory is only tried, and stays unloaded. Errors from
// recipes that were already failing are ignored. The caller must pass the entries to freeModels, even on error.
func (c *Catalog) prepareOn(
	ctx context.Context,
	ref inspection.ModelRef,
	outdated []*recipeEntry,
) ([]*recipeEntry, error) {
	var next []*recipeEntry
	for _, r := range outdated {
		got, err := c.engine.PrepareOn(ctx, r.recipe, versionsWith(r.recipe, ref))
		switch {
		case err == nil && r.isUnloaded():
			c.engine.Release(r.recipe, got)
		case err == nil:
			next = append(next, &recipeEntry{
				candidate: r.candidate,
				model:     got,
			})
		case r.err == nil || errors.Is(r.err, errLoading) || ctx.Err() != nil:
			return next, err
		}
	}
	return next, nil
}

// versionsWith returns the versions of r's models, joined as Engine.PrepareOn expects. If r uses the model ref.Name
// without naming a version, ref.Version is filled in.
func versionsWith(r *inspection.Recipe, ref inspection.ModelRef) string {
	var versions []string
	for _, s := range r.Models() {
		if s == (inspection.ModelSelector{Name: ref.Name}) {
			s.Version = ref.Version
		}
		versions = append(versions, s.Version)
	}
	return strings.Join(versions, inspection.ModelSeparator)
}

// outdatedEntries returns the recipes that must be reloaded if ref becomes its model's active version.
func (c *Catalog) outdatedEntries(ref inspection.ModelRef) []*recipeEntry {
	c.mu.RLock()
	defer c.mu.RUnlock()
	var out []*recipeEntry
	for _, r := range c.active {
		at := slices.Index(r.recipe.Models(), inspection.ModelSelector{Name: ref.Name})
		if at >= 0 && (r.err != nil || r.model.Members()[at] != ref) {
			out = append(out, r)
		}
	}
	return out
}

func (c *Catalog) freeModels(all []*recipeEntry) {
	for _, r := range all {
		if r.err == nil {
			c.engine.Release(r.recipe, r.model)
		}
	}
}

// installAll atomically puts prepared recipes into use, and unloads the replaced entries after a delay. It skips any
// recipe that has been edited or removed since it was prepared.
func (c *Catalog) installAll(next []*recipeEntry) {
	var replaced, withdrawn []*recipeEntry
	c.mu.Lock()
	for _, n := range next {
		old := c.active[n.recipe.Name]
		if old == nil || old.recipe != n.recipe {
			withdrawn = append(withdrawn, n)
			// The recipe was edited while n was being prepared. The edited recipe was loaded with the old model
			// version, so load it again.
			if old != nil && old.err == nil {
				c.setEntry(old.recipe.Name, &recipeEntry{candidate: old.candidate, err: errLoading})
			}
			continue
		}
		c.active[n.recipe.Name] = n
		if old.err == nil {
			replaced = append(replaced, old)
		}
	}
	c.notifyChanged()
	c.mu.Unlock()
	c.freeModels(withdrawn)
	for _, old := range replaced {
		c.wg.Go(func() { c.retire(old) })
	}
}

// RemoveModel implements api.Versions.
func (v *Versions) RemoveModel(ctx context.Context, by inspection.Activation) error {
	c := v.catalog
	if err := v.registry.Sync(ctx); err != nil {
		return err
	}
	done, err := c.lockSwitch(ctx)
	if err != nil {
		return err
	}
	defer done()
	v.discard(v.registry.Resolve(inspection.ModelSelector{Name: by.Model, Version: by.To}))
	if err := c.checkUnused(by.Model, by.To, v.registry.Active(by.Model).To == by.To); err != nil {
		return err
	}
	if err := v.registry.Remove(ctx, by); err != nil {
		return err
	}
	c.log.Info("model version is removed", "model", by.Model, "version", by.To, "by", by.By, "reason", by.Reason)
	return nil
}

// checkUnused returns an error if a model version cannot be removed because a recipe or the engine uses it. The
// registry adds a rule of its own: a model's active version must be removed last.
func (c *Catalog) checkUnused(name, version string, isActive bool) error {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, r := range c.active {
		named := r.recipe.Models()
		switch {
		case slices.Contains(named, inspection.ModelSelector{Name: name, Version: version}):
			return fmt.Errorf("%w: recipe %q names %s@%s: change it first",
				inspection.ErrRefused, r.recipe.Name, name, version)
		case isActive && slices.Contains(named, inspection.ModelSelector{Name: name}):
			return fmt.Errorf(
				"%w: %s@%s is the active version, and recipe %q names %s: release another one first, or change the recipe",
				inspection.ErrRefused,
				name,
				version,
				r.recipe.Name,
				name,
			)
		}
	}
	for _, s := range c.engine.Models() {
		isVersion := s.Model.Name == name && s.Model.Version == version
		if isVersion && s.State != inference.StateFailed && len(s.Recipes) > 0 {
			return fmt.Errorf(
				"%w: %s@%s is judging, or was until a moment ago: frames may be in flight: try again in %v",
				inspection.ErrRefused, name, version, c.retireDelay,
			)
		}
	}
	return nil
}
