package catalog

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inspection"
)

// lockSwitch waits for its turn to bring a revision or a version into force: one is at a time, so that each finds
// settled what the one before did. ctx ends the waiting; after Run has ended nothing begins. The error wraps
// inspection.ErrClosed or is ctx's.
func (c *Catalog) lockSwitch(ctx context.Context) (done func(), err error) {
	select {
	case c.switching <- struct{}{}:
		return func() { <-c.switching }, nil
	case <-c.ending:
		return nil, fmt.Errorf("recipes: %w", inspection.ErrClosed)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// shutdown lets nothing begin any more, and waits for what goes on.
func (c *Catalog) shutdown() {
	close(c.ending)
	c.switching <- struct{}{}
	c.retiring.Wait()
}

// untilEnd returns a context that ends when ctx does or when Run ends.
func (c *Catalog) untilEnd(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := make(chan struct{})
	c.retiring.Go(func() {
		select {
		case <-c.ending:
			cancel()
		case <-stop:
		}
	})
	return ctx, func() {
		cancel()
		close(stop)
	}
}

// BeginUpload implements server.Versions.
func (c *Catalog) BeginUpload(name, version string) (inspection.ModelUpload, error) {
	u, err := c.models.Begin(name, version)
	if err != nil {
		return nil, err
	}
	return u, nil
}

// Activate implements server.Versions.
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

// Rollback implements server.Versions.
func (c *Catalog) Rollback(ctx context.Context, by inspection.Activation) (inspection.Activation, error) {
	done, err := c.lockSwitch(ctx)
	if err != nil {
		return inspection.Activation{}, err
	}
	defer done()
	before, err := c.models.Before(by.Model)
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

// switchTo activates a version: it is loaded, warmed and checked, made ready for every recipe that names the model
// without a version, recorded, and then put into force for all of them at once. Until then, and on any error, the
// version before judges.
func (c *Catalog) switchTo(ctx context.Context, a inspection.Activation) (inspection.Activation, bool, error) {
	ctx, cancel := c.untilEnd(ctx)
	defer cancel()
	start := time.Now()
	ref, release, err := c.engine.Hold(ctx, a.Model, a.To)
	if err != nil {
		return a, false, c.refused(a, err)
	}
	defer release()
	next, err := c.prepareOn(ctx, ref)
	if err != nil {
		c.releaseAll(next)
		return a, false, c.refused(a, err)
	}
	done, changed, err := c.publish(ctx, a)
	if err != nil {
		c.releaseAll(next)
		return a, false, c.refused(a, err)
	}
	c.adoptAll(next)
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

// refused says which version stays.
func (c *Catalog) refused(a inspection.Activation, err error) error {
	stays := "no version is active"
	if m, gerr := c.models.Get(a.Model, ""); gerr == nil {
		stays = fmt.Sprintf("version %s stays active", m.Ref.Version)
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
	return fmt.Errorf("%w; %s", err, stays)
}

// prepareOn makes a version ready for the recipes that name its model without a version, and returns their bindings on
// it. A recipe that cannot judge now, for a reason of its own, holds up no other. What is returned beside an error is
// prepared too.
func (c *Catalog) prepareOn(ctx context.Context, ref inspection.ModelRef) ([]*binding, error) {
	var next []*binding
	for _, r := range c.bindingsBehind(ref) {
		got, err := c.engine.PrepareOn(ctx, r.recipe, ref.Version)
		switch {
		case err == nil:
			next = append(next, &binding{candidate: r.candidate, model: got, newer: r.newer})
		case r.err == nil || errors.Is(r.err, errLoading) || ctx.Err() != nil:
			return next, err
		}
	}
	return next, nil
}

// bindingsBehind returns the bindings whose recipes name a model without a version, and do not judge with this one
// already.
func (c *Catalog) bindingsBehind(ref inspection.ModelRef) []*binding {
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

// adoptAll puts bindings into force, all at once, and lets go of those before. A recipe that was withdrawn meanwhile is
// left out.
func (c *Catalog) adoptAll(next []*binding) {
	var replaced, gone []*binding
	c.mu.Lock()
	for _, n := range next {
		old := c.active[n.recipe.Name]
		if old == nil || old.recipe != n.recipe {
			gone = append(gone, n)
			continue
		}
		c.active[n.recipe.Name] = n
		if old.err == nil {
			replaced = append(replaced, old)
		}
	}
	c.notifyChanged()
	c.mu.Unlock()
	c.releaseAll(gone)
	for _, old := range replaced {
		c.retiring.Go(func() { c.retire(old) })
	}
}

// RemoveModel implements server.Versions.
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

// checkUnused says who needs a version. That the active one stays where there are others the repository sees to.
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
				"%w: %s@%s is judging, or was until a moment ago: frames may be under way: try again in %v",
				inspection.ErrRefused,
				name,
				version,
				c.linger,
			)
		}
	}
	return nil
}

// Activations implements server.Versions.
func (c *Catalog) Activations(name string) []inspection.Activation {
	return c.models.History(name)
}
