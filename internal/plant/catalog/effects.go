package catalog

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// Effects previews the release of draft d, which need not be stored yet. It returns the old and new state of each
// affected recipe, sorted by name. A recipe is affected if d edits it, or changes the version of a model that it uses.
//
// Errors wrap inspection.ErrUnknownModel or ErrInvalid, or ErrRefused if two recipes would have the same PLC number.
func (c *Catalog) Effects(ctx context.Context, d draft.Draft) ([]draft.Effect, error) {
	if err := c.Sync(ctx); err != nil {
		return nil, err
	}
	effects, err := c.plan(d)
	if err != nil {
		return nil, err
	}
	for _, e := range effects {
		if err := c.checkModels(d, e.Draft); err != nil {
			return nil, err
		}
	}
	return effects, nil
}

// checkModels checks that every model that s.Recipe uses will exist after the draft d is released.
func (c *Catalog) checkModels(d draft.Draft, s draft.ResolvedRecipe) error {
	for _, selector := range s.Recipe.Models() {
		if c.resolveWith(d)(selector).Name == "" {
			_, err := c.version(selector)
			return fmt.Errorf("recipe %q: %w", s.Recipe.Name, err)
		}
	}
	return nil
}

// ResolveActive returns a recipe's active revision with its model versions. Errors wrap inspection.ErrUnknownRecipe or
// ErrUnknownModel.
func (c *Catalog) ResolveActive(ctx context.Context, name string) (s draft.ResolvedRecipe, _ error) {
	if err := c.Sync(ctx); err != nil {
		return s, err
	}
	rev, err := c.Revision(ctx, name, 0)
	if err != nil {
		return s, err
	}
	if s.Recipe, err = recipe.FromRevision(rev); err != nil {
		return s, err
	}
	s.Model = s.Recipe.ResolveModels(c.resolve)
	return s, c.checkModels(draft.Draft{}, s)
}

// plan works out which recipes the change d affects, and how. Unlike Effects, it uses only this node's cached state. A
// missing model is not an error, and leaves the effect's Draft.Model zero.
func (c *Catalog) plan(d draft.Draft) (effects []draft.Effect, _ error) {
	recipes := map[string]*inspection.Recipe{}
	if len(d.Models) > 0 {
		for _, rev := range c.plant.AllActive(inspection.RevisionRecipe) {
			r, err := recipe.FromRevision(rev)
			isFollowed := func(m inspection.ModelRef) bool {
				return slices.Contains(r.Models(), inspection.ModelSelector{Name: m.Name})
			}
			if err == nil && slices.ContainsFunc(d.Models, isFollowed) {
				recipes[rev.Name] = r
			}
		}
	}
	for _, proposed := range d.Recipes {
		r, err := recipe.FromRevision(proposed.Revision())
		if err == nil {
			err = c.checkClassNumbers(r)
		}
		if err != nil {
			return nil, err
		}
		recipes[r.Name] = r
	}
	if err := c.checkNumbers(d, recipes); err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(recipes)) {
		r := recipes[name]
		model := r.ResolveModels(c.resolveWith(d))
		e := draft.Effect{Draft: draft.ResolvedRecipe{Recipe: r, Model: model}}
		if err := c.inherit(&e); err != nil {
			return nil, err
		}
		e.Active = cmp.Or(c.judging(name), c.judging(r.Replaces))
		effects = append(effects, e)
	}
	return effects, nil
}

// judging returns the active revision of a recipe with its models, or the zero value.
func (c *Catalog) judging(name string) draft.ResolvedRecipe {
	if r, err := recipe.FromRevision(c.plant.Active(inspection.RevisionRecipe, name)); err == nil {
		if model := r.ResolveModels(c.resolve); model != (inspection.ModelRef{}) {
			return draft.ResolvedRecipe{Recipe: r, Model: model}
		}
	}
	return draft.ResolvedRecipe{}
}

// resolveWith returns a function that resolves model selectors as if draft d had been released.
func (c *Catalog) resolveWith(d draft.Draft) func(inspection.ModelSelector) inspection.ModelRef {
	return func(s inspection.ModelSelector) inspection.ModelRef {
		for _, m := range d.Models {
			if s == (inspection.ModelSelector{Name: m.Name}) {
				return m
			}
		}
		return c.resolve(s)
	}
}

// Load makes recipe r and its model ready to judge frames on this node. It looks for r among the stored revisions, and
// also in the draft if draftID is set. The caller must call unload exactly once. The error wraps inspection.ErrNotReady
// if the database or the model's files cannot be reached.
func (c *Catalog) Load(
	ctx context.Context,
	draftID string,
	r inspection.RecipeRef,
	model inspection.ModelRef,
) (s draft.ResolvedRecipe, unload func(), _ error) {
	if err := c.Sync(ctx); err != nil {
		return s, nil, err
	}
	known := slices.Clone(c.plant.History(inspection.RevisionRecipe, r.Name))
	slices.Reverse(known)
	if draftID != "" {
		d, err := c.Draft(ctx, draftID)
		if err != nil {
			return s, nil, err
		}
		for _, proposed := range d.Recipes {
			known = append(known, proposed.Revision())
		}
	}
	i := slices.IndexFunc(known, func(rev inspection.ConfigRevision) bool { return rev.Digest == r.Digest })
	if i < 0 {
		return s, nil, fmt.Errorf("%w %q: the plant has none with the digest %.12s",
			inspection.ErrUnknownRecipe, r.Name, r.Digest)
	}
	n, err := c.newCandidate(ctx, known[i])
	if err != nil {
		return s, nil, err
	}
	s = draft.ResolvedRecipe{Recipe: n.recipe, Model: model}
	unload, err = c.LoadResolved(ctx, s)
	return s, unload, err
}

// LoadResolved is like Load, but takes a resolved recipe that already includes its template data.
func (c *Catalog) LoadResolved(ctx context.Context, s draft.ResolvedRecipe) (unload func(), _ error) {
	if err := c.obtain(ctx, s.Model); err != nil {
		return nil, err
	}
	got, err := c.engine.PrepareOn(ctx, s.Recipe, s.Model.Version)
	if err != nil {
		return nil, err
	}
	if got != s.Model {
		c.engine.Release(s.Recipe, got)
		return nil, fmt.Errorf("%w: %s was removed, and pushed again with other files: make a new draft",
			inspection.ErrStale, s.Model.Label())
	}
	return func() { c.engine.Release(s.Recipe, got) }, nil
}

// Unsaved parses the single recipe in req and finds its model versions, without storing anything. The result `missing`
// lists the models that have no active version. If any model is missing, s.Model is zero. Errors in the recipe's text
// are returned as recipe.Errors.
func (c *Catalog) Unsaved(
	ctx context.Context,
	req draft.Request,
) (s draft.ResolvedRecipe, missing []string, _ error) {
	d, err := c.newDraft(ctx, req)
	if err != nil {
		return s, nil, err
	}
	if s.Recipe, err = recipe.FromRevision(d.Recipes[0].Revision()); err != nil {
		return s, nil, err
	}
	resolve := c.resolveWith(d)
	for _, selector := range s.Recipe.Models() {
		switch {
		case resolve(selector).Name != "":
		case selector.Version == "":
			missing = append(missing, selector.Name)
		default:
			_, err := c.version(selector)
			return s, nil, err
		}
	}
	s.Model = s.Recipe.ResolveModels(resolve)
	return s, missing, nil
}

// TemplateData returns the template image with the given SHA-256, or inspection.ErrNotFound. The image may belong to
// any revision or draft.
func (c *Catalog) TemplateData(ctx context.Context, digest string) ([]byte, error) {
	return c.plant.Attachment(ctx, digest)
}

// obtain fetches any model versions that this node lacks, for example because they were just pushed to another node.
func (c *Catalog) obtain(ctx context.Context, all inspection.ModelRef) error {
	for _, ref := range all.Members() {
		if m, err := c.models.Get(ref.Name, ref.Version); err == nil && m.Ref == ref {
			continue
		}
		if _, err := c.versions.registry.Obtain(ctx, ref.Name, ref.Version); err != nil {
			return err
		}
	}
	return nil
}
