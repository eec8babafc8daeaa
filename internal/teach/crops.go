package teach

import (
	"cmp"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/models"
)

// recordCrops writes into t which crops and which background the named model has learned, so that it is never released
// beside a recipe that gives it others (ADR 0074). The model was taught for recipe r, unless it came with a new recipe.
func recordCrops(t *models.Training, r *inspection.Recipe, model string, made Taught) (err error) {
	if len(made.Recipe.YAML) > 0 {
		if r, err = recipe.Parse("the new recipe", made.Recipe.YAML, made.Recipe.Templates); err != nil {
			return err
		}
	}
	taught := *r
	taught.Regions = slices.Clone(r.Regions)
	for i, g := range taught.Regions {
		if g.Each != nil &&
			made.Objects.Crop.Width > 0 { // Teaching has chosen this size, and writes it into the draft.
			rule := *g.Each
			rule.Size = made.Objects.Crop
			taught.Regions[i].Each = &rule
		}
	}
	t.Crops = models.CropsIn(&taught, model)
	t.Background = cmp.Or(t.Background, models.BackgroundIn(r, model))
	return nil
}
