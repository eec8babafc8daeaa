package api

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// checkUnits answers the interlock for each unit that the part's recipe names.
func (s *PartService) checkUnits(
	ctx context.Context,
	p *inspection.Part,
	terms inspection.InterlockConditions,
) ([]*assayv1.UnitResult, error) {
	if p.RecipeRevision == 0 { // no recipe judged it
		return nil, nil
	}
	recipe, _, _ := s.Catalog.Resolve(p.Recipe) // from memory; its model need not be ready
	if recipe == nil || recipe.Revision != p.RecipeRevision {
		st, _, err := s.Catalog.Recipe(ctx, p.Recipe, p.RecipeRevision)
		if err != nil {
			return nil, fmt.Errorf("units of recipe %q: %w", p.Recipe, err)
		}
		recipe = st.Recipe
	}
	var frames []inspection.Result
	if len(recipe.Units()) > 0 && !inspection.MayPass(p, terms).Yes {
		for _, view := range p.Views {
			for _, id := range view.Results {
				frame, err := s.Results.Get(ctx, id)
				if err != nil {
					return nil, fmt.Errorf("units of part %q: %w", p.Serial, err)
				}
				frames = append(frames, frame)
			}
		}
	}
	var units []*assayv1.UnitResult
	for _, u := range recipe.UnitsMayPass(p, terms, frames) {
		units = append(units, &assayv1.UnitResult{
			Unit:    u.Unit,
			Good:    u.Good,
			Classes: u.Classes,
		})
	}
	return units, nil
}
