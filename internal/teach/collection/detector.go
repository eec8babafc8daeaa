package collection

import (
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/firstrecipe"
	"github.com/assay-vision/assay/models"
)

// widenMargins gives the crops of a finder's first version a wider margin if all its boxes have one size. Later versions
// leave the margin alone, because the models that check the objects have learned their crops.
func widenMargins(made *teach.Taught, r *inspection.Recipe, tool string, base *models.Model) (err error) {
	if base != nil || made.Detected.Use != inspection.DetectorFinder || !made.Detector.GetSameSize() {
		return nil
	}
	margin := firstrecipe.ObjectMargin(made.Detected.BoxPx, true)
	for _, g := range r.Regions {
		if g.Each == nil || r.FinderOf(g).Tool != tool || g.Each.MarginPx >= margin {
			continue
		}
		if made.Recipe.YAML, err = recipe.SetObjectKey(made.Recipe.YAML, g.Name, "margin_px", margin); err != nil {
			return fmt.Errorf("%w: the margin cannot be written into region %s (%s): "+
				"give its key each margin_px: %g, and teach again", inspection.ErrRefused, g.Name, err.Error(), margin)
		}
	}
	return nil
}
