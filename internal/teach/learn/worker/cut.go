package worker

import (
	"context"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// cut returns what the model sees of an example's image, and the example's boxes in px of that. Every new training
// image passes through it. An error leaves the example out.
func (t *TrainTask) cut(ctx context.Context, e Example, images Source) (inspection.Image, []inspection.Box, error) {
	im, err := images(ctx, string(e.ID))
	return im, models.Boxes(e.Origin.Defects), err
}
