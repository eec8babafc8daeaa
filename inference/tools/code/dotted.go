package code

import (
	"image"
	"iter"

	"github.com/assay-vision/assay/inference/vision"
)

// dottedVariants helps to decode a barcode that is made of separate dots, modulePx apart. It yields copies of im in
// which the dots are merged into solid squares.
//
// There are four copies: for dark dots and for light dots, with each of two morphological filters. Erosion succeeds
// more often, but opening still works if modulePx is off by 25 %.
func dottedVariants(im *image.Gray, modulePx float64) iter.Seq[*image.Gray] {
	return func(yield func(*image.Gray) bool) {
		coarse := smoothed(im, modulePx, 4)
		fine := smoothed(im, modulePx, 6)
		_ = yield(erode(coarse, ellipse3)) && yield(erode(inverted(coarse), ellipse3)) &&
			yield(opened(fine, ellipse5)) && yield(opened(inverted(fine), ellipse5))
	}
}

// smoothed rescales a 2D barcode so that its modules (squares) change from fromPx to toPx pixels wide. It then applies
// a Gaussian blur with a sigma of one sixth of a module.
func smoothed(im *image.Gray, fromPx, toPx float64) *image.Gray {
	step := fromPx / toPx
	return vision.GaussianBlur(vision.ResizeArea(im, step, step), toPx/6)
}
