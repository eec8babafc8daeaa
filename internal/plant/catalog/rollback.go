package catalog

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// undo makes r a rollback of the whole release that created the revision `undone`. Recipes and models that were
// released together must be rolled back together, because, for example, a new model's thresholds do not suit the old
// model. Any that have changed again since are left alone.
func (c *Catalog) undo(r *releaseAttempt, undone inspection.ConfigRevision) error {
	r.undoes = &undone.Since
	r.redoes = undone.Rollback
	recipes := r.draft.Recipes
	models := r.draft.Models
	active := slices.Concat(c.plant.AllActive(inspection.RevisionRecipe),
		c.plant.AllActive(inspection.RevisionActivation))
	for _, other := range active {
		if other.Draft == "" || other.Draft != undone.Draft || other.Key() == undone.Key() {
			continue
		}
		r.undoes = new(min(*r.undoes, other.Since))
		if other.Kind == inspection.RevisionRecipe {
			// Return to the recipe's previous revision. A new recipe has none, and is left as it is.
			if previous, _, err := c.revisionBefore(other.Name, other.Number); err == nil {
				recipes = append(recipes, draftRecipe(previous, other.Number))
			}
			continue
		}
		activation := c.versions.registry.Active(other.Name)
		if activation.From == "" {
			continue
		}
		ref := c.resolve(inspection.ModelSelector{Name: other.Name, Version: activation.From})
		if ref.Digest != activation.FromDigest {
			return fmt.Errorf("%w: the rollback needs %s@%s, which was replaced in the same release and is removed: "+
				"push it again", inspection.ErrRefused, other.Name, activation.From)
		}
		models = append(models, ref)
	}
	r.draft = draft.New(recipes, models)
	return nil
}

// restores reports whether e uses only versions that the recipe has already run with. The recipe's text and each of its
// model versions must either be active now, or have been active just before the time `before`.
//
// This is not true of every rollback. For example, a retired recipe may come back with a model version that was
// activated in the meantime.
func (c *Catalog) restores(e draft.Effect, before inspection.Instant) bool {
	then := func(kind inspection.RevisionKind, name string) inspection.ConfigRevision {
		for _, rev := range slices.Backward(c.plant.History(kind, name)) {
			if rev.Since < before {
				return rev
			}
		}
		return inspection.ConfigRevision{}
	}
	// Only this recipe's own history counts. So ignore e.Active if it is a different recipe that is being replaced.
	if e.Active.Recipe.Ref().Name != e.Draft.Recipe.Name {
		e.Active = draft.ResolvedRecipe{}
	}
	digests := []string{e.Active.Recipe.Ref().Digest}
	for _, m := range e.Active.Model.Members() {
		digests = append(digests, m.Digest)
	}
	if r, err := recipe.FromRevision(then(inspection.RevisionRecipe, e.Draft.Recipe.Name)); err == nil {
		digests = append(digests, r.Digest)
		for _, s := range r.Models() {
			kind := inspection.RevisionModel
			if s.Version == "" {
				kind = inspection.RevisionActivation
			}
			digests = append(digests, then(kind, s.String()).Digest)
		}
	}
	return slices.Contains(digests, e.Draft.Recipe.Digest) &&
		!slices.ContainsFunc(e.Draft.Model.Members(), func(m inspection.ModelRef) bool {
			return !slices.Contains(digests, m.Digest)
		})
}
