package collection

import (
	"context"
	"errors"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/models"
)

const paintKey = "reference.paint_background"

// offerPainting returns the recipe's text with which a tool is taught again, and notes for the engineer. If wholeCrop
// is nil, a recipe that does not mention paint_background gets that key.
func (d Deps) offerPainting(
	ctx context.Context,
	v draft.Version,
	tool string,
	wholeCrop *bool,
) (text []byte, notes []string, err error) {
	r := *v.Recipe
	if r.Reference.Align != inspection.AlignSilhouette {
		return v.Source.Body, nil, nil
	}
	paint := r.Reference.PaintBackground || !recipe.HasKey(v.Source.Body, paintKey)
	if wholeCrop != nil {
		paint = !*wholeCrop
	}
	isChange := paint != r.Reference.PaintBackground
	if !isChange && !paint {
		// Stating the key keeps the next teaching from making the same offer.
		if text, err := recipe.SetFlag(v.Source.Body, paintKey, false); err == nil {
			return text, nil, nil
		}
	}
	r.Reference.PaintBackground = true
	if !isChange || !r.PaintsFor(tool) {
		return v.Source.Body, nil, nil
	}
	text, obstacle := recipe.SetFlag(v.Source.Body, paintKey, paint)
	other, err := d.otherSurfaceModel(&r, v, tool)
	if err != nil {
		return nil, nil, err
	}
	if other != "" {
		obstacle = fmt.Errorf("the model %s would get other pixels than it was taught with", other)
	}
	if obstacle == nil && wholeCrop == nil {
		items, err := d.Learner.Collection(ctx, v.Recipe)
		if err != nil {
			return nil, nil, err
		}
		obstacle = riskOfPainting(&r, items)
	}
	const remedy = `change "Hide the background" in the product's editor, and teach each surface model there`
	switch {
	case obstacle == nil && r.Keep.Reduced:
		return text, []string{"The model sees another background now, so earlier reduced images cannot test it."}, nil
	case obstacle == nil:
		return text, nil, nil
	case wholeCrop != nil:
		return nil, nil, fmt.Errorf("%w: %w: %s", inspection.ErrRefused, obstacle, remedy)
	}
	return v.Source.Body, []string{fmt.Sprintf("The background stays visible, because %v: %s.", obstacle, remedy)}, nil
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

// riskOfPainting returns a reason why only the engineer should decide to paint the background, or nil.
func riskOfPainting(r *inspection.Recipe, items []inspection.TestItem) error {
	for _, it := range items {
		if it.Image.Format == inspection.FormatReduced && it.Kind.Truth() == inspection.TruthDefective {
			return fmt.Errorf("the bad image %s is reduced, and could no longer be tested", it.Name())
		}
	}
	regions := 0
	for _, g := range r.Regions {
		if g.Tool != "" && r.PaintsFor(g.Tool) {
			regions++
		}
	}
	if regions > 1 {
		return errors.New("one of the model's regions may be meant to inspect something beside the part")
	}
	return nil
}
