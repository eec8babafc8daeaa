package catalog

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inspection"
)

// lockSwitch acquires the lock that serializes activations of revisions and versions. It returns ctx's error, or
// inspection.ErrClosed after Run has ended.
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

// withShutdown returns a context that ends when ctx does or when Run ends.
func (c *Catalog) withShutdown(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := make(chan struct{})
	c.wg.Go(func() {
		select {
		case <-c.done:
			cancel()
		case <-stop:
		}
	})
	return ctx, func() {
		cancel()
		close(stop)
	}
}

// BeginUpload implements api.Versions.
func (c *Catalog) BeginUpload(name, version string) (inspection.ModelUpload, error) {
	u, err := c.models.BeginUpload(name, version)
	if err != nil {
		return nil, err
	}
	return u, nil
}

// Activate implements api.Versions.
func (c *Catalog) Activate(ctx context.Context, by inspection.Activation) (inspection.Activation, bool, error) {
	done, err := c.lockSwitch(ctx)
	if err != nil {
		return inspection.Activation{}, false, err
	}
	defer done()
	return c.switchTo(ctx, inspection.Activation{
		Model:  by.Model,
		Act:    inspection.ActivationSet,
		To:     by.To,
		By:     by.By,
		Peer:   by.Peer,
		Reason: by.Reason,
	})
}

// Rollback implements api.Versions.
func (c *Catalog) Rollback(ctx context.Context, by inspection.Activation) (inspection.Activation, error) {
	done, err := c.lockSwitch(ctx)
	if err != nil {
		return inspection.Activation{}, err
	}
	defer done()
	before, err := c.models.PreviousVersion(by.Model)
	if err != nil {
		return inspection.Activation{}, err
	}
	a, _, err := c.switchTo(ctx, inspection.Activation{
		Model:  by.Model,
		Act:    inspection.ActivationRollback,
		To:     before,
		By:     by.By,
		Peer:   by.Peer,
		Reason: by.Reason,
	})
	return a, err
}

// switchTo activates a version. It loads, warms and checks the model, prepares every recipe that does not pin a
// version, records the activation, and then switches all these recipes atomically. On any error the previous version
// stays active.
func (c *Catalog) switchTo(ctx context.Context, a inspection.Activation) (inspection.Activation, bool, error) {
	ctx, cancel := c.withShutdown(ctx)
	defer cancel()
	start := time.Now()
	ref, release, err := c.engine.Hold(ctx, a.Model, a.To)
	if err != nil {
		return a, false, c.activationError(a, err)
	}
	defer release()
	next, err := c.prepareOn(ctx, ref)
	if err != nil {
		c.releaseAll(next)
		return a, false, c.activationError(a, err)
	}
	done, changed, err := c.publish(ctx, a)
	if err != nil {
		c.releaseAll(next)
		return a, false, c.activationError(a, err)
	}
	c.installAll(next)
	c.log.Info(
		"model version is active",
		"model",
		done.Model,
		"act",
		done.Act,
		"from",
		done.From,
		"to",
		done.To,
		"digest",
		done.Digest,
		"changed",
		changed,
		"by",
		done.By,
		"peer",
		done.Peer,
		"reason",
		done.Reason,
		"recipes",
		len(next),
		"took",
		time.Since(start).Round(time.Millisecond),
	)
	return done, changed, nil
}

// activationError logs a failed activation, and adds to err which version stays active.
func (c *Catalog) activationError(a inspection.Activation, err error) error {
	current := "no version is active"
	if m, gerr := c.models.Get(a.Model, ""); gerr == nil {
		current = fmt.Sprintf("version %s stays active", m.Ref.Version)
	}
	c.log.Warn(
		"model version is not activated",
		"model",
		a.Model,
		"version",
		a.To,
		"by",
		a.By,
		"peer",
		a.Peer,
		"error",
		err,
	)
	return fmt.Errorf("%w; %s", err, current)
}

// prepareOn prepares a version for the recipes that do not pin one, and returns their new bindings. A recipe that was
// already failing does not block the others. The caller must release the returned bindings on error too.
func (c *Catalog) prepareOn(ctx context.Context, ref inspection.ModelRef) ([]*binding, error) {
	var next []*binding
	for _, r := range c.outdatedBindings(ref) {
		got, err := c.engine.PrepareOn(ctx, r.recipe, ref.Version)
		switch {
		case err == nil:
			next = append(next, &binding{
				candidate: r.candidate,
				model:     got,
			})
		case r.err == nil || errors.Is(r.err, errLoading) || ctx.Err() != nil:
			return next, err
		}
	}
	return next, nil
}

// outdatedBindings returns the bindings that follow the model's active version but do not use ref yet.
func (c *Catalog) outdatedBindings(ref inspection.ModelRef) []*binding {
	c.mu.RLock()
	defer c.mu.RUnlock()
	var out []*binding
	for _, r := range c.active {
		m := r.recipe.Model
		if m.Name == ref.Name && m.Version == "" && (r.err != nil || r.model != ref) {
			out = append(out, r)
		}
	}
	return out
}

func (c *Catalog) releaseAll(all []*binding) {
	for _, r := range all {
		if r.err == nil {
			c.engine.Release(r.recipe, r.model)
		}
	}
}

// installAll activates bindings atomically and retires those that they replace. It skips recipes that were removed
// meanwhile.
func (c *Catalog) installAll(next []*binding) {
	var replaced, withdrawn []*binding
	c.mu.Lock()
	for _, n := range next {
		old := c.active[n.recipe.Name]
		if old == nil || old.recipe != n.recipe {
			withdrawn = append(withdrawn, n)
			if old != nil && old.err == nil { // a new revision took over the previous version meanwhile
				c.setBinding(old.recipe.Name, &binding{candidate: old.candidate, err: errLoading})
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
	c.releaseAll(withdrawn)
	for _, old := range replaced {
		c.wg.Go(func() { c.retire(old) })
	}
}

// RemoveModel implements api.Versions.
func (c *Catalog) RemoveModel(ctx context.Context, name, version string) error {
	done, err := c.lockSwitch(ctx)
	if err != nil {
		return err
	}
	defer done()
	if err := c.checkUnused(name, version); err != nil {
		return err
	}
	if err := c.models.Remove(name, version); err != nil {
		return err
	}
	c.log.Info("model version is removed", "model", name, "version", version)
	return nil
}

// checkUnused fails if a recipe or the engine uses a version. The repository itself protects an active version that
// has siblings.
func (c *Catalog) checkUnused(name, version string) error {
	active, err := c.models.Get(name, "")
	isActive := err == nil && active.Ref.Version == version
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, r := range c.active {
		m := r.recipe.Model
		switch {
		case m.Name != name:
		case m.Version == version:
			return fmt.Errorf(
				"%w: recipe %q names %s@%s: change it first",
				inspection.ErrRefused,
				r.recipe.Name,
				name,
				version,
			)
		case m.Version == "" && isActive:
			return fmt.Errorf(
				"%w: %s@%s is the active version, and recipe %q names %s: activate another one first, or change the recipe",
				inspection.ErrRefused,
				name,
				version,
				r.recipe.Name,
				name,
			)
		}
	}
	for _, s := range c.engine.Models() {
		if s.Model.Name == name && s.Model.Version == version && s.State != inference.StateFailed &&
			len(s.Recipes) > 0 {
			return fmt.Errorf(
				"%w: %s@%s is judging, or was until a moment ago: frames may be in flight: try again in %v",
				inspection.ErrRefused,
				name,
				version,
				c.retireDelay,
			)
		}
	}
	return nil
}

// Activations implements api.Versions.
func (c *Catalog) Activations(name string) []inspection.Activation {
	return c.models.History(name)
}
