package node

import (
	"context"
	"maps"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/tally"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/teach/beltteach"
	"github.com/assay-vision/assay/internal/teach/collection"
	"github.com/assay-vision/assay/models"
)

// gateModels implements release.Models, because the gate may import neither the engine nor teaching.
type gateModels struct {
	repo  *models.Repository
	belts *beltteach.Service
	variantRunner
}

// Variants leaves out a taught model, because teaching has compared its graphs, and a variant that no node would use.
func (g gateModels) Variants(model inspection.ModelRef) (all []replay.Variant) {
	m, err := g.repo.Get(model.Name, model.Version)
	if err != nil || len(m.TrainingImages()) > 0 {
		return nil
	}
	for _, v := range m.Manifest.Variants {
		if m.Manifest.CanProveVariant(v.Name) {
			all = append(all, replay.Variant{
				Model:     model,
				Name:      v.Name,
				Runtime:   v.Runtime,
				Precision: v.Precision,
				Band:      v.SecondLook.Band,
			})
		}
	}
	if all != nil {
		all = append(all, replay.Variant{Model: model, Name: models.DefaultVariant})
	}
	return all
}

func (g gateModels) LostParts(ctx context.Context, e draft.Effect) ([]inspection.Problem, error) {
	return g.belts.LostParts(ctx, e)
}

func (g gateModels) SeenPercents(v draft.ResolvedRecipe) map[string]int {
	all := map[string]int{}
	for _, tool := range v.Recipe.ModelTools() {
		ref := v.Recipe.ModelOf(tool, v.Model)
		// The release itself reports a model that is missing.
		if m, err := g.repo.Get(ref.Name, ref.Version); err == nil {
			maps.Copy(all, inference.SeenPercents(v.Recipe, tool, m))
		}
	}
	return all
}

func (g gateModels) CountedRows(
	v draft.ResolvedRecipe,
	items []inspection.TestItem,
	judged map[string]*inspection.Judgement,
) []tally.Row {
	return collection.CountedRows(g.repo, v, items, judged)
}
