package catalog

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// undo makes r the rollback of a revision. It adds what was released with that one and is still active, because
// thresholds that came with a version do not suit the previous one.
func (c *Catalog) undo(r *release, undone inspection.Revision) error {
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
			if previous, _, err := c.revisionBefore(other.Name, other.Number); err == nil { // else it was new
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

// restores reports whether an effect gives its recipe only what judges for it now, or did just before an instant. That
// is not so if, say, a version was activated while the recipe was retired or named another one.
func (c *Catalog) restores(e draft.Effect, before inspection.Instant) bool {
	then := func(kind inspection.RevisionKind, name string) inspection.Revision {
		for _, rev := range slices.Backward(c.plant.History(kind, name)) {
			if rev.Since < before {
				return rev
			}
		}
		return inspection.Revision{}
	}
	if e.Active.Recipe.Ref().Name != e.Draft.Recipe.Name { // that of a predecessor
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
