package catalog

import (
	"cmp"
	"context"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/models"
)

const backgroundRemedy = "teach the model again with this recipe, or go back to the recipe that belongs to the model " +
	"with 'assay recipes restore'"

// refuseOtherBackgrounds keeps r as a draft and returns a *draft.GateError if otherBackgrounds has an objection. Nobody
// can override this check, because such a model stops nearly all good parts (ADR 0173).
func (c *Catalog) refuseOtherBackgrounds(ctx context.Context, r *releaseAttempt, effects []draft.Effect) error {
	objections, err := c.otherBackgrounds(ctx, effects, r.undoes != nil)
	if err != nil || len(objections) == 0 {
		return err
	}
	if _, err := c.keep(ctx, r); err != nil {
		return err
	}
	refused := &draft.GateError{Draft: r.draft.ID, Remedy: backgroundRemedy}
	for _, o := range objections {
		refused.Objections = append(refused.Objections, o.Text)
	}
	refused.Summaries = refused.Objections
	return cmp.Or[error](c.store.RefuseDraft(ctx, refused), refused)
}

// otherBackgrounds objects to each model that would see another background than the one it was taught with.
//
// A model may keep the background that it sees today, so that a mismatch from before this check blocks no other edit.
// If isUndo is true, a model may also get the background that it saw in the recipe's previous release.
func (c *Catalog) otherBackgrounds(
	ctx context.Context,
	effects []draft.Effect,
	isUndo bool,
) (all []draft.Objection, _ error) {
	for _, e := range effects {
		r := e.Draft.Recipe
		for _, ref := range e.Draft.Model.Members() {
			seen := models.BackgroundIn(r, ref.Name)
			isUnchanged := slices.Contains(e.Active.Model.Members(), ref) &&
				models.BackgroundIn(e.Active.Recipe, ref.Name) == seen
			if isUnchanged || isUndo && c.previousBackground(r.Name, ref) == seen {
				continue
			}
			taught, err := c.taughtBackground(ctx, r.Name, ref)
			if err != nil {
				return nil, err
			}
			if !taught.Suits(r, ref.Name) {
				p := inspection.Problemf("GATE_OTHER_BACKGROUND",
					"recipe %s would show %s a %s background, but that model was taught with a %s one, and would "+
						"stop good parts (see reference.paint_background and reference.mask)",
					r.Name, ref.Label(), seen, taught).
					With("recipe", r.Name).With("model", ref.Name).With("version", ref.Version).With("taught", taught)
				all = append(all, draft.Objection{Problem: p, Recipe: r.Name, Cause: draft.ObjectionOtherPreprocessing})
			}
		}
	}
	return all, nil
}

// taughtBackground returns the background with which a model version was taught, or "" if that is unknown. The
// manifests of Assay 0.4.0 do not record it, so such a version takes it from the recipe with which it was released.
// The history of the named recipe is searched first.
func (c *Catalog) taughtBackground(
	ctx context.Context,
	name string,
	ref inspection.ModelRef,
) (models.Background, error) {
	if err := c.obtain(ctx, ref); err != nil {
		return "", err
	}
	m, err := c.models.Get(ref.Name, ref.Version)
	if err != nil {
		return "", err
	}
	taught := m.Manifest.Training.Background
	if taught != "" || m.Manifest.Task != models.TaskAnomaly || len(m.TrainingImages()) == 0 {
		return taught, nil
	}
	taught = c.releasedBackground(name, ref)
	for _, other := range c.plant.AllActive(inspection.RevisionRecipe) {
		if taught == "" && other.Name != name {
			taught = c.releasedBackground(other.Name, ref)
		}
	}
	return taught, nil
}

// releasedBackground returns the background of the recipe's revision that was released with a model version, or "" if
// the recipe has never used that version. A version that was activated alone belongs to the next revision beside which
// it ran, because Assay 0.4.0 told its users to activate a taught model first, and then to apply its recipe.
func (c *Catalog) releasedBackground(name string, ref inspection.ModelRef) (first models.Background) {
	lastRevision := 0
	for _, release := range c.releases(name) {
		background := backgroundIn(release, ref)
		if background != "" && release.Recipe.Number != lastRevision {
			return background
		}
		first = cmp.Or(first, background)
		lastRevision = release.Recipe.Number
	}
	return first
}

// previousBackground is backgroundIn for the release before a recipe's latest one.
func (c *Catalog) previousBackground(name string, ref inspection.ModelRef) models.Background {
	all := c.releases(name)
	if len(all) < 2 {
		return ""
	}
	return backgroundIn(all[len(all)-2], ref)
}

// backgroundIn returns the background that a model version saw in a release, or "" if the release did not use it.
func backgroundIn(release draft.Release, ref inspection.ModelRef) models.Background {
	pinned := inspection.ModelRef{Name: ref.Name, Version: ref.Version} // A release has no digest for such a version.
	if !slices.Contains(release.Models, ref) && !slices.Contains(release.Models, pinned) {
		return ""
	}
	r, err := recipe.FromRevision(release.Recipe)
	if err != nil {
		return ""
	}
	return models.BackgroundIn(r, ref.Name)
}
