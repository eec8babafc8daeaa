package catalog

import (
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// Rollback is a return to an earlier release that is still in force.
type Rollback struct {
	// Effect has the restored version as its Draft, and the version that the rollback has replaced as Active.
	Effect draft.Effect
	// Change is the last revision that the rollback wrote.
	Change inspection.ConfigRevision
	// FirstReleased is when the restored version first became active.
	FirstReleased time.Time
}

// Rollbacks returns a Rollback for each recipe whose latest release is a rollback that was made after the given time.
// It does no I/O.
func (c *Catalog) Rollbacks(after time.Time) (all []Rollback) {
	isRecent := func(rev inspection.ConfigRevision) bool { return rev.Rollback && rev.At.After(after) }
	ofModel := slices.ContainsFunc(c.plant.AllActive(inspection.RevisionActivation), isRecent)
	for _, active := range c.plant.AllActive(inspection.RevisionRecipe) {
		if !ofModel && !isRecent(active) || recipe.IsRetirement(active) {
			continue
		}
		releases := c.releases(active.Name)
		if len(releases) < 2 || !isRecent(releases[len(releases)-1].Change) {
			continue
		}
		latest := releases[len(releases)-1]
		r := Rollback{Change: latest.Change}
		if r.Effect.Draft = c.resolveRelease(latest); r.Effect.Draft.Model == (inspection.ModelRef{}) {
			continue // A recipe without its model passes no part.
		}
		r.FirstReleased = c.firstReleased(r.Effect.Draft)
		r.Effect.Active = c.resolveRelease(releases[len(releases)-2])
		names, _ := c.lineage(active.Name)
		r.Effect.Replaces = names[1:]
		all = append(all, r)
	}
	return all
}

// resolveRelease returns the recipe and the model versions of a release. The result is zero if the release retired the
// recipe, or if one of its versions has been removed.
func (c *Catalog) resolveRelease(release draft.Release) draft.ResolvedRecipe {
	r, err := recipe.FromRevision(release.Recipe)
	if err != nil {
		return draft.ResolvedRecipe{}
	}
	model := r.ResolveModels(func(s inspection.ModelSelector) inspection.ModelRef {
		for _, m := range release.Models {
			if s.Version == "" && m.Name == s.Name {
				s.Version = m.Version
			}
		}
		return c.resolve(s)
	})
	if model == (inspection.ModelRef{}) {
		return draft.ResolvedRecipe{}
	}
	return draft.ResolvedRecipe{Recipe: r, Model: model}
}
