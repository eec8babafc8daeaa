package catalog

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// undoneRelease is the release that a rollback undoes. The embedded revision is the last one that the release wrote.
type undoneRelease struct {
	inspection.ConfigRevision
	began inspection.Instant // began is the time of the release's first revision.
}

// undo makes r a rollback of the whole release that created the revision `undone`. Recipes and models that were
// released together must be rolled back together, because, for example, a new model's thresholds do not suit the old
// model. Any that have changed again since are left alone.
func (c *Catalog) undo(r *releaseAttempt, undone inspection.ConfigRevision) error {
	r.undoes = &undoneRelease{ConfigRevision: undone, began: undone.Since}
	var recipes []draft.Recipe
	var models []inspection.ModelRef
	active := slices.Concat(c.plant.AllActive(inspection.RevisionRecipe),
		c.plant.AllActive(inspection.RevisionActivation))
	for _, other := range active {
		if other.Draft == "" || other.Draft != undone.Draft || other.Key() == undone.Key() {
			continue
		}
		r.undoes.began = min(r.undoes.began, other.Since)
		if other.Kind == inspection.RevisionRecipe {
			// Return to the recipe's previous revision. A new recipe has none, and is left as it is.
			for _, previous := range slices.Backward(c.plant.History(other.Kind, other.Name)) {
				if previous.Number < other.Number && !recipe.IsRetirement(previous) {
					recipes = append(recipes, draftRecipe(previous, other.Number))
					break
				}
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

// restores reports whether the effect e only undoes the release r.undoes. The recipe's text and each of its model
// versions must either be active now, or have been active just before that release.
//
// This is not true of every recipe that a rollback affects. For example, a retired recipe may come back with its model
// version, although another recipe has since got a later version of that model in a release of its own.
func (c *Catalog) restores(r *releaseAttempt, e draft.Effect) bool {
	if r.undoes == nil {
		return false
	}
	losesLaterRelease := e.Active.Recipe != nil &&
		slices.ContainsFunc(r.draft.Models, func(m inspection.ModelRef) bool {
			return slices.Contains(e.Active.Recipe.Models(), inspection.ModelSelector{Name: m.Name}) &&
				c.plant.Active(inspection.RevisionActivation, m.Name).Since > r.undoes.Since
		})
	if losesLaterRelease {
		return false
	}
	then := func(kind inspection.RevisionKind, name string) inspection.ConfigRevision {
		for _, rev := range slices.Backward(c.plant.History(kind, name)) {
			if rev.Since < r.undoes.began {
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
	if earlier, err := recipe.FromRevision(then(inspection.RevisionRecipe, e.Draft.Recipe.Name)); err == nil {
		digests = append(digests, earlier.Digest)
		for _, s := range earlier.Models() {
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
