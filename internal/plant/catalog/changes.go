package catalog

import (
	"context"
	"fmt"
	"slices"
	"strings"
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
	request.OnNotes = req.OnNotes
	added, err := c.release(ctx, releaseAttempt{draft: d, ReleaseRequest: request, subject: req.Subject})
	if len(added) > 0 {
		return added[0], true, nil
	}
	return c.plant.Active(inspection.RevisionRecipe, d.Recipes[0].Name), false, err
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
	if strings.TrimSpace(req.Reason) == "" {
		if req.Reason, err = c.reasonBeforeFirstRun(ctx, req.Name); err != nil {
			return active, false, err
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
		return nil, fmt.Errorf("%w %q: the plant has no revision of it: see 'assay recipes'",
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
	return fmt.Errorf("%w %q: %s retired it in revision %d: 'assay recipes restore' brings it back",
		inspection.ErrUnknownRecipe, rev.Name, rev.Author, rev.Number)
}
