package catalog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// inUseFor is how long after its last frame a recipe counts as in use.
const inUseFor = 10 * time.Minute

// ApplyRecipe implements api.RecipeCatalog.
func (c *Catalog) ApplyRecipe(
	ctx context.Context,
	req inspection.RecipeChange,
) (active inspection.Revision, changed bool, err error) {
	templates := slices.Clone(req.Templates)
	total := 0
	for i, t := range templates {
		if len(t.Data) == 0 {
			templates[i].Data, err = c.plant.Attachment(ctx, t.Digest)
		}
		if errors.Is(err, inspection.ErrNotFound) {
			err = fmt.Errorf("%w: the plant has no image with the SHA-256 %.80q: send the data of template %.80q",
				inspection.ErrInvalid, t.Digest, t.Path)
		}
		if err != nil {
			return active, false, err
		}
		total += len(templates[i].Data)
		if err := recipe.CheckTemplateSizes(len(templates), len(templates[i].Data), total); err != nil {
			return active, false, err
		}
	}
	r, err := recipe.Parse("the recipe", req.YAML, templates)
	if err != nil {
		return active, false, err
	}
	change := recipe.Change(r, req.YAML)
	if req.Base != 0 {
		change.Base = req.Base
	}
	change.Author = req.By
	change.Reason = req.Reason
	return c.submit(ctx, change, r)
}

// RollBackRecipe implements api.RecipeCatalog.
func (c *Catalog) RollBackRecipe(
	ctx context.Context,
	req inspection.RecipeRequest,
	to int,
) (active inspection.Revision, changed bool, err error) {
	if to == 0 {
		if to, err = c.revisionBefore(ctx, req); err != nil {
			return active, false, err
		}
	}
	target, err := c.Revision(ctx, req.Name, to)
	if err != nil {
		return active, false, err
	}
	n, err := c.newCandidate(ctx, target)
	if err != nil {
		return active, false, err
	}
	change := recipe.Change(n.recipe, target.Body)
	change.Base = req.Base
	change.Author = req.By
	change.Reason = fmt.Sprintf("rollback to revision %d: %s", to, req.Reason)
	return c.submit(ctx, change, n.recipe)
}

// revisionBefore returns the number of the last revision with a recipe before the request's base.
func (c *Catalog) revisionBefore(ctx context.Context, req inspection.RecipeRequest) (int, error) {
	if err := c.plant.Sync(ctx); err != nil {
		return 0, err
	}
	history, err := c.RecipeHistory(req.Name)
	if err != nil {
		return 0, err
	}
	for _, r := range slices.Backward(history) {
		if r.Number < req.Base && !recipe.IsRetirement(r) {
			return r.Number, nil
		}
	}
	return 0, fmt.Errorf("%w: recipe %q has no revision before %d: see 'assay recipes history'",
		inspection.ErrRefused, req.Name, req.Base)
}

// RetireRecipe implements api.RecipeCatalog.
func (c *Catalog) RetireRecipe(
	ctx context.Context,
	req inspection.RecipeRequest,
	force bool,
) (active inspection.Revision, changed bool, err error) {
	if _, err := c.RecipeHistory(req.Name); err != nil {
		return active, false, err
	}
	if !force && !recipe.IsRetirement(c.plant.Active(inspection.RevisionRecipe, req.Name)) {
		recent := inspection.Query{
			Recipe: req.Name,
			From:   c.store.WallClock().Add(-inUseFor),
			Limit:  1,
		}
		page, err := c.store.List(ctx, recent)
		if err != nil {
			return active, false, err
		}
		if len(page.Results) > 0 {
			key := page.Results[0].Frame.Key
			return active, false, fmt.Errorf("%w: station %s/%s has used recipe %q in the last %.0f minutes, "+
				"and would stop: change over first, or force it",
				inspection.ErrRefused, key.Line, key.Station, req.Name, inUseFor.Minutes())
		}
	}
	change := recipe.Retirement(req.Name)
	change.Base = req.Base
	change.Author = req.By
	change.Reason = "retired: " + req.Reason
	return c.submit(ctx, change, nil)
}

// submit commits a change once its recipe r has proved that it can judge here, and waits until it does. r is nil for a
// retirement.
func (c *Catalog) submit(
	ctx context.Context,
	change inspection.ConfigChange,
	r *inspection.Recipe,
) (active inspection.Revision, changed bool, err error) {
	if err := change.Validate(); err != nil {
		return active, false, err
	}
	if err := c.plant.Sync(ctx); err != nil {
		return active, false, err
	}
	active = c.plant.Active(inspection.RevisionRecipe, change.Name)
	if active.Digest == change.Digest {
		return active, false, nil
	}
	if change.Base == 0 && recipe.IsRetirement(active) { // its name is free again
		change.Base = active.Number
	}
	if err := change.CheckBase(active); err != nil { // before a model is loaded for nothing
		return active, false, err
	}
	if r != nil {
		for _, s := range r.Models() {
			c.awaitModelFiles(ctx, s)
		}
		model, err := c.prepareChange(ctx, r)
		if err != nil && ctx.Err() == nil && !errors.Is(err, inspection.ErrClosed) {
			c.log.Warn("a change of a recipe is refused", "recipe", r.Name, "by", change.Author, "error", err)
			err = fmt.Errorf("%w: it cannot judge, so nothing was changed: %w", inspection.ErrRefused, err)
		}
		if err != nil {
			return active, false, err
		}
		defer c.engine.Release(r, model)
	}
	added, err := c.plant.Submit(ctx, change)
	if err != nil {
		return active, false, err
	}
	c.awaitSwitch(ctx, change.Name)
	return added[0], true, nil
}

// awaitSwitch waits until a recipe's binding is that of its active revision, and is no longer loading.
func (c *Catalog) awaitSwitch(ctx context.Context, name string) {
	for {
		c.mu.RLock()
		b := c.active[name]
		changed := c.changed.Next()
		c.mu.RUnlock()
		if b.serves(c.plant.Active(inspection.RevisionRecipe, name)) && (b == nil || !errors.Is(b.err, errLoading)) {
			return
		}
		select {
		case <-changed:
		case <-c.done:
			return
		case <-ctx.Done():
			return
		}
	}
}

// RecipeHistory implements api.RecipeCatalog.
func (c *Catalog) RecipeHistory(name string) ([]inspection.Revision, error) {
	if name != "" {
		history := c.plant.History(inspection.RevisionRecipe, name)
		if len(history) > 0 {
			return history, nil
		}
		return nil, fmt.Errorf("%w %q: the plant has no revision of it: see 'assay recipes history'",
			inspection.ErrUnknownRecipe, name)
	}
	var all []inspection.Revision
	for _, r := range c.plant.AllActive(inspection.RevisionRecipe) {
		all = append(all, c.plant.History(inspection.RevisionRecipe, r.Name)...)
	}
	slices.SortStableFunc(all, func(a, b inspection.Revision) int {
		return a.At.Compare(b.At)
	})
	return all, nil
}

// Revision implements api.RecipeCatalog.
func (c *Catalog) Revision(ctx context.Context, name string, number int) (rev inspection.Revision, err error) {
	if number == 0 {
		history, err := c.RecipeHistory(name)
		if err != nil {
			return rev, err
		}
		number = history[len(history)-1].Number
	}
	rev, err = c.plant.Get(ctx, inspection.RevisionKey{
		Kind:   inspection.RevisionRecipe,
		Name:   name,
		Number: number,
	})
	if err == nil && recipe.IsRetirement(rev) {
		err = retiredError(rev)
	}
	return rev, err
}

func retiredError(rev inspection.Revision) error {
	return fmt.Errorf("%w %q: %s retired it in revision %d: 'assay recipes rollback' brings it back",
		inspection.ErrUnknownRecipe, rev.Name, rev.Author, rev.Number)
}
