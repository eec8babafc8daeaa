package collection

import (
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/models"
)

// withWholeCrop returns the recipe's text with which a tool is taught again, and notes for the engineer. If wholeCrop
// is nil, the text stays as it is.
func (d Deps) withWholeCrop(v draft.Version, tool string, wholeCrop *bool) (text []byte, notes []string, err error) {
	r := *v.Recipe
	isChange := wholeCrop != nil && *wholeCrop == r.Reference.PaintBackground
	r.Reference.PaintBackground = true
	if !isChange || r.Reference.Align != inspection.AlignSilhouette || !r.PaintsFor(tool) {
		return v.Source.Body, nil, nil
	}
	text, obstacle := recipe.SetFlag(v.Source.Body, "reference.paint_background", !*wholeCrop)
	other, err := d.otherSurfaceModel(&r, v, tool)
	if err != nil {
		return nil, nil, err
	}
	if other != "" {
		obstacle = fmt.Errorf("the model %s would get other pixels than it was taught with", other)
	}
	if obstacle != nil {
		return nil, nil, fmt.Errorf(`%w: %w: change "Hide the background" in the product's editor, `+
			"and teach each surface model there", inspection.ErrRefused, obstacle)
	}
	if r.Keep.Reduced {
		notes = []string{"The model sees another background now, so earlier reduced images cannot test it."}
	}
	return text, notes, nil
}

// otherSurfaceModel returns the name of a surface model that r paints for and that the tool does not use, or "".
func (d Deps) otherSurfaceModel(r *inspection.Recipe, v draft.Version, tool string) (string, error) {
	for _, other := range r.ModelTools() {
		ref := r.ModelOf(other, v.Model)
		m, err := d.Models.Get(ref.Name, ref.Version)
		if err != nil {
			return "", err
		}
		if r.PaintsFor(other) && m.Manifest.Task == models.TaskAnomaly && r.Tool(other).Model != r.Tool(tool).Model {
			return ref.Name, nil
		}
	}
	return "", nil
}
