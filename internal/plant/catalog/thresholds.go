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

// Learner proposes thresholds for model versions that were learned from dispositions. It is implemented and documented
// by learn.Service.
type Learner interface {
	Proposed(ctx context.Context, m inspection.ModelRef, r *inspection.Recipe) ([]inspection.RuleChange, error)
	RejectNotes(ctx context.Context, e draft.Effect) ([]inspection.Problem, error)
}

// SetLearner sets the Learner, which proposes thresholds whenever a learned model version is activated. It is separate
// from New because the Learner depends on the catalog. Call it before Run.
func (c *Catalog) SetLearner(l Learner) { c.learner = l }

// withRejectNotes adds the notes that say what a change of a taught model does to the verdict FAIL.
func (c *Catalog) withRejectNotes(
	ctx context.Context,
	result draft.GateResult,
	effects []draft.Effect,
) (draft.GateResult, error) {
	if c.learner == nil {
		return result, nil
	}
	for _, e := range effects {
		notes, err := c.learner.RejectNotes(ctx, e)
		if err != nil {
			return result, err
		}
		result.Notes = append(result.Notes, notes...)
	}
	return result, nil
}

// withThresholds adds recipe edits to draft d, so that each recipe's thresholds suit the retrained models in d.
// Thresholds that the draft already changes are left alone.
func (c *Catalog) withThresholds(ctx context.Context, d draft.Draft) (draft.Draft, error) {
	if c.learner == nil || len(d.Models) == 0 {
		return d, nil
	}
	effects, err := c.plan(d)
	if err != nil {
		return d, err
	}
	recipes := slices.Clone(d.Recipes)
	for _, e := range effects {
		r := e.Draft.Recipe
		isThis := func(p draft.Recipe) bool { return p.Name == r.Name }
		from := draftRecipe(c.plant.Active(inspection.RevisionRecipe, r.Name), r.Revision)
		if i := slices.IndexFunc(recipes, isThis); i >= 0 {
			from = recipes[i]
		}
		text := from.Body
		for _, m := range d.Models {
			if text, err = c.setProposed(ctx, text, e, m); err != nil {
				return d, err
			}
		}
		if bytes.Equal(text, from.Body) {
			continue
		}
		change := inspection.RecipeChange{YAML: text, Templates: recipe.Templates(r), Base: from.Base}
		edited, err := c.parseChange(ctx, change)
		if err != nil {
			return d, err
		}
		recipes = append(slices.DeleteFunc(recipes, isThis), edited)
	}
	return draft.New(recipes, d.Models), nil
}

// setProposed returns the recipe YAML `text`, edited to use the thresholds proposed for model version m.
func (c *Catalog) setProposed(
	ctx context.Context,
	text []byte,
	e draft.Effect,
	m inspection.ModelRef,
) ([]byte, error) {
	if e.Active.Recipe == nil || c.resolve(inspection.ModelSelector{Name: m.Name}) == m {
		return text, nil
	}
	ofActive, err := c.learner.Proposed(ctx, m, e.Active.Recipe)
	if err != nil {
		return nil, err
	}
	ofDraft, err := c.learner.Proposed(ctx, m, e.Draft.Recipe)
	if err != nil {
		return nil, err
	}
	for _, change := range ofDraft {
		i := slices.IndexFunc(ofActive, func(active inspection.RuleChange) bool {
			return active.Class == change.Class && active.From.ReviewAt == change.From.ReviewAt
		})
		if i < 0 {
			continue
		}
		if change.From.RejectAt != ofActive[i].From.RejectAt {
			change.To.RejectAt = max(change.From.RejectAt, change.To.ReviewAt)
		}
		if change.From == change.To && !change.Widen {
			continue
		}
		if text, err = recipe.ChangeRule(text, change); err != nil {
			return nil, fmt.Errorf("%w: recipe %s cannot take the thresholds of %s: %w: write them into a draft",
				inspection.ErrRefused, change.Recipe, m.Label(), err)
		}
	}
	return text, nil
}

// checkThresholds checks that draft d still contains the thresholds that its retrained models need. It returns
// inspection.ErrStale if not, which happens if someone edits a recipe's thresholds after d was saved.
func (c *Catalog) checkThresholds(ctx context.Context, d draft.Draft) error {
	complete, err := c.withThresholds(ctx, d)
	if err == nil && complete.ID != d.ID {
		err = fmt.Errorf("%w: thresholds have changed since draft %s was saved, and its learned version needs its "+
			"own: save the draft again", inspection.ErrStale, d.ID)
	}
	return err
}
