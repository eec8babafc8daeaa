package inference

import (
	"image"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// neighboursIn is inspection.NeighboursIn for an image of any format.
func neighboursIn(im inspection.Image) []inspection.Box {
	if im.Format != inspection.FormatJPEG && im.Format != inspection.FormatPNG {
		return nil
	}
	return inspection.NeighboursIn(im.Data.Bytes())
}

// withoutNeighbours returns the region's crop with the boxes of neighbouring parts painted white, if the region's tool
// reads a serial or a lot in the window of a belt. Otherwise it returns the crop as it is.
//
// The boxes of parts that touch or lie at an angle overlap, and a code in the overlap may belong to either part. Other
// tools see the overlap, because a defect there must not pass.
func (t *regionTask) withoutNeighbours(crop *image.Gray) *image.Gray {
	f := t.frame
	if f.in.recipe.Tools[t.region.Tool].Identity == (inspection.IdentityRule{}) {
		return crop
	}
	neighbours := neighboursIn(f.image)
	if f.reduction.from != nil {
		neighbours = f.reduction.from.Neighbours
	}
	if len(neighbours) == 0 {
		return crop
	}
	// The crop may share its pixels with the frame, which other tools read at the same time.
	painted := &image.Gray{Pix: slices.Clone(crop.Pix), Stride: crop.Stride, Rect: crop.Rect}
	pose := t.view().pose()
	for y := range crop.Rect.Dy() {
		for x := range crop.Rect.Dx() {
			p := pose.ToFrame(inspection.Point{X: float64(x), Y: float64(y)})
			covers := func(b inspection.Box) bool { return b.X1 <= p.X && p.X < b.X2 && b.Y1 <= p.Y && p.Y < b.Y2 }
			if slices.ContainsFunc(neighbours, covers) {
				painted.Pix[y*painted.Stride+x] = 0xff
			}
		}
	}
	return painted
}
