package catalog

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// Releases returns a product's history, the oldest release first. It is derived from the revisions of the recipe, and
// from the activations of the models that the recipe followed at the time. The error wraps
// inspection.ErrUnknownRecipe.
func (c *Catalog) Releases(ctx context.Context, name string) ([]draft.Release, error) {
	if err := c.Sync(ctx); err != nil {
		return nil, err
	}
	_, err := c.RecipeHistory(name)
	return c.releases(name), err
}

// releases is like Releases, but uses only this node's cached state.
func (c *Catalog) releases(name string) (all []draft.Release) {
	history := c.plant.History(inspection.RevisionRecipe, name)
	changes := slices.Clone(history)
	selectors := map[int][]inspection.ModelSelector{}     // by the recipe's revision
	activated := map[string]map[int]inspection.ModelRef{} // by the model's name and the activation's revision
	for _, rev := range history {
		selectors[rev.Number] = selectorsOf(rev)
		for _, s := range selectors[rev.Number] {
			if activated[s.Name] == nil {
				changes = append(changes, c.plant.History(inspection.RevisionActivation, s.Name)...)
				activated[s.Name] = c.activatedVersions(s.Name)
			}
		}
	}
	var last draft.Release
	active := map[inspection.ModelSelector]inspection.ModelRef{}
	for _, together := range groupByRelease(changes) {
		next := draft.Release{Number: len(all) + 1, Recipe: last.Recipe}
		for _, rev := range together {
			next.Change = rev
			if rev.Kind == inspection.RevisionRecipe {
				next.Recipe = rev
			} else {
				active[inspection.ModelSelector{Name: rev.Name}] = activated[rev.Name][rev.Number]
			}
		}
		for _, s := range selectors[next.Recipe.Number] {
			if s.Version != "" {
				next.Models = append(next.Models, inspection.ModelRef{Name: s.Name, Version: s.Version})
			} else if active[s].Version != "" {
				next.Models = append(next.Models, active[s])
			}
		}
		next.ModelChanged = !slices.Equal(next.Models, last.Models)
		if next.ModelChanged || next.Recipe.Number != last.Recipe.Number {
			oldChecks, oldThresholds := recipe.SplitDigest(last.Recipe)
			newChecks, newThresholds := recipe.SplitDigest(next.Recipe)
			next.ChecksChanged = newChecks != oldChecks
			next.ThresholdsChanged = newThresholds != oldThresholds
			all = append(all, next)
			last = next
		}
	}
	return all
}

// selectorsOf returns the models that a recipe's revision names. A retirement names none.
func selectorsOf(rev inspection.ConfigRevision) []inspection.ModelSelector {
	r, err := recipe.FromRevision(rev)
	if err != nil {
		return nil
	}
	return r.Models()
}

func (c *Catalog) activatedVersions(model string) map[int]inspection.ModelRef {
	refs := map[int]inspection.ModelRef{}
	for _, a := range c.versions.Activations(model) {
		refs[a.Revision] = inspection.ModelRef{Name: model, Version: a.To, Digest: a.Digest}
	}
	return refs
}

// groupByRelease sorts revisions by time, and groups the neighbours that come from one draft.
func groupByRelease(changes []inspection.ConfigRevision) (groups [][]inspection.ConfigRevision) {
	slices.SortStableFunc(changes, func(a, b inspection.ConfigRevision) int { return cmp.Compare(a.Since, b.Since) })
	for i, rev := range changes {
		if i == 0 || rev.Draft == "" || rev.Draft != changes[i-1].Draft {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], rev)
	}
	return groups
}

// RestoreRelease makes the recipe and the model versions of release number `to` active again. The argument `base` must
// be the number of the latest release. Undoing only that release is a rollback, which passes the RollbackCheck instead
// of the gate (ADR 0074). It returns the same as Release.
func (c *Catalog) RestoreRelease(
	ctx context.Context,
	name string,
	to, base int,
	req draft.ReleaseRequest,
) ([]inspection.ConfigRevision, error) {
	all, err := c.Releases(ctx, name)
	switch {
	case err != nil:
		return nil, err
	case base != len(all):
		return nil, fmt.Errorf("%w: the latest release is %d, and not %d: reload the history",
			inspection.ErrStale, len(all), base)
	case base == 1:
		return nil, fmt.Errorf("%w: recipe %s has had only one release: to take it out of service, retire it",
			inspection.ErrRefused, name)
	case to < 1 || to >= base || recipe.IsRetirement(all[to-1].Recipe):
		return nil, fmt.Errorf("%w: release %d cannot be restored: name an earlier release that did not retire "+
			"the recipe", inspection.ErrInvalid, to)
	}
	target := all[to-1]
	latest := all[base-1]
	r := releaseAttempt{ReleaseRequest: req, rollback: true, subject: fmt.Sprintf("back to release %d: ", to)}
	if to == base-1 {
		// This also finds the other recipes that were released together with the model.
		if err := c.undo(&r, latest.Change); err != nil {
			return nil, err
		}
	}
	recipes := slices.DeleteFunc(r.draft.Recipes, func(other draft.Recipe) bool { return other.Name == name })
	if target.Recipe.Digest != latest.Recipe.Digest {
		recipes = append(recipes, draftRecipe(target.Recipe, latest.Recipe.Number))
	}
	refs := r.draft.Models
	for _, m := range target.Models {
		// A version without a digest is one that the recipe names itself, so it needs no activation.
		if m.Digest == "" || c.resolve(inspection.ModelSelector{Name: m.Name}) == m || slices.Contains(refs, m) {
			continue
		}
		if c.resolve(inspection.ModelSelector{Name: m.Name, Version: m.Version}) != m {
			return nil, fmt.Errorf("%w: release %d needs %s, which was removed: push it again",
				inspection.ErrRefused, to, m.Label())
		}
		refs = append(refs, m)
	}
	r.draft = draft.New(recipes, refs)
	return c.release(ctx, r)
}
