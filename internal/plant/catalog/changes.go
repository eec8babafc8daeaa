package catalog

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// inUseFor is how long after its last frame a recipe counts as in use.
const inUseFor = 10 * time.Minute

// ApplyRecipe implements api.RecipeCatalog.
func (c *Catalog) ApplyRecipe(
	ctx context.Context,
	req inspection.RecipeChange,
) (active inspection.ConfigRevision, changed bool, err error) {
	d, err := c.newDraft(ctx, draft.Request{Recipes: []inspection.RecipeChange{req}})
	if err != nil {
		return active, false, err
	}
	request := draft.ReleaseRequest{By: req.By, Reason: req.Reason, Override: req.Override, Accept: req.Accept}
	return c.releaseRecipe(ctx, d.Recipes[0].Name, releaseAttempt{draft: d, ReleaseRequest: request})
}

// releaseRecipe puts the change in r into production. It returns the named recipe's active revision, and whether the
// change created that revision.
func (c *Catalog) releaseRecipe(
	ctx context.Context,
	name string,
	r releaseAttempt,
) (active inspection.ConfigRevision, changed bool, err error) {
	added, err := c.release(ctx, r)
	for _, rev := range added {
		if rev.Kind == inspection.RevisionRecipe && rev.Name == name {
			return rev, true, nil
		}
	}
	return c.plant.Active(inspection.RevisionRecipe, name), false, err
}

// RollBackRecipe implements api.RecipeCatalog.
func (c *Catalog) RollBackRecipe(
	ctx context.Context,
	req inspection.RecipeRequest,
	to int,
) (active inspection.ConfigRevision, changed bool, err error) {
	if err := c.Sync(ctx); err != nil {
		return active, false, err
	}
	// Do nothing if the active revision is already a rollback. Otherwise, if two people react to the same problem, the
	// second rollback would undo the first.
	if active = c.plant.Active(inspection.RevisionRecipe, req.Name); to == 0 && active.Rollback {
		return active, false, nil
	}
	previous, undone, err := c.revisionBefore(req.Name, req.Base)
	if err != nil && to == 0 {
		return active, false, err
	}
	to = cmp.Or(to, previous.Number)
	target, err := c.Revision(ctx, req.Name, to)
	if err != nil {
		return active, false, err
	}
	r := releaseAttempt{
		draft:    draft.New([]draft.Recipe{draftRecipe(target, req.Base)}, nil),
		rollback: true,
		ReleaseRequest: draft.ReleaseRequest{
			By:       req.By,
			Reason:   fmt.Sprintf("rollback to revision %d: %s", to, req.Reason),
			Override: req.Override,
		},
	}
	if to == previous.Number {
		if err := c.undo(&r, undone); err != nil {
			return active, false, err
		}
	}
	return c.releaseRecipe(ctx, req.Name, r)
}

// revisionBefore returns the revision to roll back to, and the revision that followed it. It picks the newest revision
// with a number below `base`, skipping those that retire the recipe.
func (c *Catalog) revisionBefore(name string, base int) (previous, next inspection.ConfigRevision, _ error) {
	history, err := c.RecipeHistory(name)
	if err != nil {
		return previous, next, err
	}
	for _, r := range slices.Backward(history) {
		if r.Number < base && !recipe.IsRetirement(r) {
			return r, next, nil
		}
		next = r
	}
	return previous, next, fmt.Errorf("%w: recipe %q has no revision before %d: see 'assay recipes history'",
		inspection.ErrRefused, name, base)
}

// RetireRecipe implements api.RecipeCatalog.
func (c *Catalog) RetireRecipe(
	ctx context.Context,
	req inspection.RecipeRequest,
	force bool,
) (active inspection.ConfigRevision, changed bool, err error) {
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
	change.Override = force
	if err := c.plant.Sync(ctx); err != nil {
		return active, false, err
	}
	if active = c.plant.Active(inspection.RevisionRecipe, req.Name); recipe.IsRetirement(active) {
		return active, false, nil
	}
	// Submit without the usual release checks, because a retired recipe cannot pass any part.
	added, err := c.plant.Submit(ctx, change)
	if err != nil {
		return active, false, err
	}
	c.awaitSwitch(ctx, req.Name)
	return added[0], true, nil
}

// awaitSwitch waits until this node has switched to the recipe's active revision and has finished loading it.
func (c *Catalog) awaitSwitch(ctx context.Context, name string) {
	for {
		c.mu.RLock()
		entry := c.active[name]
		changed := c.changed.Next()
		c.mu.RUnlock()
		if entry.serves(c.plant.Active(inspection.RevisionRecipe, name)) && (entry == nil || !entry.isDue()) {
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
func (c *Catalog) RecipeHistory(name string) ([]inspection.ConfigRevision, error) {
	if name != "" {
		history := c.plant.History(inspection.RevisionRecipe, name)
		if len(history) > 0 {
			return history, nil
		}
		return nil, fmt.Errorf("%w %q: the plant has no revision of it: see 'assay recipes history'",
			inspection.ErrUnknownRecipe, name)
	}
	var all []inspection.ConfigRevision
	for _, r := range c.plant.AllActive(inspection.RevisionRecipe) {
		all = append(all, c.plant.History(inspection.RevisionRecipe, r.Name)...)
	}
	slices.SortStableFunc(all, func(a, b inspection.ConfigRevision) int {
		return a.At.Compare(b.At)
	})
	return all, nil
}

// Revision implements api.RecipeCatalog.
func (c *Catalog) Revision(ctx context.Context, name string, number int) (rev inspection.ConfigRevision, err error) {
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

func retiredError(rev inspection.ConfigRevision) error {
	return fmt.Errorf("%w %q: %s retired it in revision %d: 'assay recipes rollback' brings it back",
		inspection.ErrUnknownRecipe, rev.Name, rev.Author, rev.Number)
}
