package collection

import (
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/models"
)

const paintKey = "reference.paint_background"

// offerPainting returns the recipe's text with which a tool is taught again, and notes for the engineer. If wholeCrop
// is nil, a recipe that does not mention paint_background gets that key. The change only ever reaches the line in one
// draft with the model that was taught for it.
func (d Deps) offerPainting(v draft.Version, tool string, wholeCrop *bool) (text []byte, notes []string, err error) {
	r := *v.Recipe
	paint := r.Reference.PaintBackground || !recipe.HasKey(v.Source.Body, paintKey)
	if wholeCrop != nil {
		paint = !*wholeCrop
	}
	isChange := paint != r.Reference.PaintBackground
	r.Reference.PaintBackground = true
	if !isChange || r.Reference.Align != inspection.AlignSilhouette || !r.PaintsFor(tool) {
		return v.Source.Body, nil, nil
	}
	text, obstacle := recipe.SetFlag(v.Source.Body, paintKey, paint)
	for _, other := range r.ModelTools() {
		ref := r.ModelOf(other, v.Model)
		m, err := d.Models.Get(ref.Name, ref.Version)
		if err != nil {
			return nil, nil, err
		}
		if r.PaintsFor(other) && m.Manifest.Task == models.TaskAnomaly && r.Tool(other).Model != r.Tool(tool).Model {
			obstacle = fmt.Errorf("the model %s would get other pixels than it was taught with", ref.Name)
		}
	}
	const remedy = `change "Hide the background" in the product's editor, and teach each surface model there`
	switch {
	case obstacle == nil:
		return text, nil, nil
	case wholeCrop != nil:
		return nil, nil, fmt.Errorf("%w: %w: %s", inspection.ErrRefused, obstacle, remedy)
	}
	return v.Source.Body, []string{fmt.Sprintf("The background stays visible, because %v: %s.", obstacle, remedy)}, nil
}
