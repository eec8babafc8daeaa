package collection

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/models"
)

const sharpnessScale = "image.sharpness_scale"

// stateSharpnessScale makes a limit of sharpness hold for all formats, if recipe r does not state its scale yet. The
// argument `base` is the version that is replaced, or nil.
func (d Deps) stateSharpnessScale(
	ctx context.Context,
	made *teach.Taught,
	r *inspection.Recipe,
	base *models.Model,
) error {
	if base == nil || len(made.Items) == 0 || !r.Image.LimitsSharpness() || r.Image.SharpnessScale > 0 {
		return nil
	}
	size, _ := r.SizeOf("")
	if size.Width == 0 {
		it, err := d.Sets.Item(ctx, r.Name, made.Items[0])
		if err != nil {
			return err
		}
		size = inspection.Size{Width: it.Image.Width, Height: it.Image.Height}
	}
	return writeSharpnessScale(made, r, base.Manifest, size)
}

// writeSharpnessScale states the scale at which the replaced version has measured the images that it was taught from. A
// taught model decodes at a reduced size only if all of those were JPEGs. The limits keep their numbers, so one that a
// person has tightened stays as tight, and the measurements in stored frames can still be judged.
func writeSharpnessScale(made *teach.Taught, r *inspection.Recipe, base models.Manifest, size inspection.Size) error {
	scale, err := inference.JPEGScale(r, base, size)
	if err != nil {
		return err
	}
	text, err := recipe.SetLimit(made.Recipe.YAML, sharpnessScale, float64(scale))
	if err != nil {
		const format = "The limits of sharpness may differ between JPEG and other formats. Set %s to %d"
		made.Notes = append(made.Notes, fmt.Sprintf(format, sharpnessScale, scale))
		return nil
	}
	made.Recipe.YAML = text
	return nil
}
