package catalog

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// Version returns the named recipe as the given draft would release it, or as it is active if draftID is empty. It
// returns the errors of ResolveActive, Draft and Effects, and inspection.ErrInvalid for a draft of other recipes.
func (c *Catalog) Version(ctx context.Context, name, draftID string) (v draft.Version, err error) {
	if draftID == "" {
		v.ResolvedRecipe, err = c.ResolveActive(ctx, name)
	} else if v.Draft, err = c.Draft(ctx, draftID); err == nil {
		v.ResolvedRecipe, err = c.resolveIn(ctx, v.Draft, name)
	}
	if err != nil {
		return v, err
	}
	v.Binding = c.plant.Active(inspection.RevisionBinding, name).Digest
	if at := slices.IndexFunc(v.Draft.Recipes, func(r draft.Recipe) bool { return r.Name == name }); at >= 0 {
		v.Source = v.Draft.Recipes[at]
		return v, nil
	}
	rev, err := c.Revision(ctx, name, v.Recipe.Revision)
	v.Source = draftRecipe(rev, rev.Number)
	return v, err
}

func (c *Catalog) resolveIn(ctx context.Context, d draft.Draft, name string) (none draft.ResolvedRecipe, _ error) {
	effects, err := c.Effects(ctx, d)
	if err != nil {
		return none, err
	}
	for _, e := range effects {
		if e.Draft.Recipe.Name == name {
			return e.Draft, c.obtain(ctx, e.Draft.Model)
		}
	}
	return none, fmt.Errorf("%w: draft %s (%s) does not affect recipe %q: name one of its recipes",
		inspection.ErrInvalid, d.ID, d.Label(), name)
}

// Amend saves a draft that contains both v's draft and the amendment, and then discards v's draft. It returns the
// errors of SaveDraft.
func (c *Catalog) Amend(ctx context.Context, v draft.Version, a draft.Amendment) (d draft.Draft, err error) {
	recipes := slices.Clone(v.Draft.Recipes)
	if !bytes.Equal(a.YAML, v.Source.Body) {
		change := inspection.RecipeChange{YAML: a.YAML, Templates: recipe.Templates(v.Recipe), Base: v.Source.Base}
		edited, err := c.parseChange(ctx, change)
		if err != nil {
			return d, err
		}
		recipes = append(slices.DeleteFunc(recipes, func(r draft.Recipe) bool { return r.Name == edited.Name }), edited)
	}
	refs := slices.Clone(v.Draft.Models)
	for _, model := range a.Models {
		isReplaced := func(m inspection.ModelRef) bool { return m.Name == model.Name }
		refs = append(slices.DeleteFunc(refs, isReplaced), model)
		// The model belongs to this text of the recipe, so the draft must become stale if somebody edits the recipe.
		if !slices.ContainsFunc(recipes, func(r draft.Recipe) bool { return r.Name == v.Source.Name }) {
			recipes = append(recipes, v.Source)
		}
	}
	if d, err = c.withData(ctx, draft.New(recipes, refs)); err != nil {
		return d, err
	}
	if d, err = c.save(ctx, d, a.By, a.Reason); err == nil && v.Draft.State == draft.Open && d.ID != v.Draft.ID {
		_, err = c.DiscardDraft(ctx, v.Draft.ID, a.By, "draft "+d.ID+" replaces it")
	}
	return d, err
}
