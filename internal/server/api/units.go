package api

import (
	"cmp"
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// checkUnits reports whether each unit of a part is good. A unit is a section with its own outcome, such as one circuit
// board in a panel of several boards.
func (s *PartService) checkUnits(ctx context.Context, d interlock.Decision) ([]*assayv1.UnitResult, error) {
	run := d.Run()
	recipe, err := recipeRevision(ctx, s.Catalog, run.Recipe, run.RecipeRevision)
	if recipe == nil {
		return nil, err
	}
	var frames []inspection.Result
	if len(recipe.Units()) > 0 && !d.Allowed() {
		for _, view := range run.Views {
			for _, id := range view.Results {
				frame, err := s.Results.Get(ctx, id)
				if err != nil {
					return nil, fmt.Errorf("units of part %q: %w", run.Serial, err)
				}
				frames = append(frames, frame)
			}
		}
	}
	var units []*assayv1.UnitResult
	for _, u := range d.Units(recipe, frames) {
		units = append(units, &assayv1.UnitResult{
			Unit:    u.Unit,
			Good:    u.Good,
			Classes: u.Classes,
		})
	}
	return units, nil
}

// recipeRevision looks up a recipe revision. It returns nil for revision 0, which means that no recipe was used.
func recipeRevision(
	ctx context.Context,
	catalog RecipeRevisions,
	name string,
	revision int,
) (*inspection.Recipe, error) {
	if revision == 0 {
		return nil, nil
	}
	recipe, _, _ := catalog.Resolve(name) // try the current revision, which is in memory
	if recipe != nil && recipe.Revision == revision {
		return recipe, nil
	}
	st, _, err := catalog.Recipe(ctx, name, revision)
	if err != nil {
		return nil, fmt.Errorf("recipe %q: %w", name, err)
	}
	return st.Recipe, nil
}

// summarize loads the frames of a run, and returns the summary that a PLC receives, with the number of defects.
func (s *PartService) summarize(ctx context.Context, run *trace.Run) (*assayv1.PartFindings, uint32, error) {
	var frames []inspection.Result
	for _, view := range run.Views {
		for _, id := range view.Results {
			frame, err := s.Results.Get(ctx, id)
			if err != nil {
				return nil, 0, fmt.Errorf("findings of part %q: %w", run.Serial, err)
			}
			frames = append(frames, frame)
		}
	}
	var firstErr error
	recipeOf := func(ref inspection.RecipeRef) *inspection.Recipe {
		recipe, err := recipeRevision(ctx, s.Catalog, ref.Name, ref.Revision)
		firstErr = cmp.Or(firstErr, err)
		return recipe
	}
	// The run's recipe only selects the PLC's values, so a part without values does not depend on finding it.
	recipe, err := recipeRevision(ctx, s.Catalog, run.Recipe, run.RecipeRevision)
	summary := inspection.SummarizePart(frames, recipe, recipeOf)
	if summary.Values == nil {
		clear(summary.PLCValues[:])
	} else {
		firstErr = cmp.Or(firstErr, err)
	}
	state := trace.ArmState{Phase: inspection.ArmDecided, Summary: summary}
	return proto.FromPartSummary(state), uint32(summary.Defects), firstErr
}
