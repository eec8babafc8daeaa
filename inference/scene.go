package inference

import (
	"image"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/tools/count"
	"github.com/assay-vision/assay/inspection"
)

// sceneOf returns the scene of the model input that worker w has just filled. The view says where the input was cut
// from the frame. The polygon is the searched area in the recipe's coordinates, or nil for the whole input.
func sceneOf(
	w *imaging.Worker, spec imaging.Spec, place inspection.Placement, view cropView, polygon inspection.Polygon,
) inspection.Scene {
	input := w.LastInput(spec, view.area, place)
	pixels := inspection.Pixels{
		Size:     inspection.Size{Width: input.Width, Height: input.Height},
		Bytes:    input.Pixels,
		Channels: input.Channels,
		BGR:      !input.RGB,
	}
	origin := inspection.Pose{X: float64(view.area.Min.X), Y: float64(view.area.Min.Y)}
	searched := polygon.Map(origin.ToTemplate)
	if polygon == nil {
		searched = inspection.BoxOf(image.Rect(0, 0, place.Width, place.Height)).Polygon()
	}
	return count.NewScene(pixels, place, view.pose(), searched)
}

// inputPixel returns Observation.InputPixel.
func inputPixel(place inspection.Placement) inspection.Point {
	if place.ScaleX == 0 { // A tiled frame has a placement for each tile instead.
		return inspection.Point{}
	}
	return inspection.Point{X: 1 / place.ScaleX, Y: 1 / place.ScaleY}
}
