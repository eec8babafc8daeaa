package imaging

import (
	"image"

	"github.com/assay-vision/assay/inspection"
)

// Binning averages each block of n x n pixels into one pixel. These constants decide which pixels a model with
// Spec.Binned sees, so they must never change. See ADR 0100.
const (
	// The binning rises by one for every shrinkPerStep by which a model shrinks a crop: it is 2 from four times, and 3
	// from seven times. Coarser pixels would blur a thin scratch.
	shrinkPerStep = 3
	// A crop of minBinnedPixels is sampled so quickly that a smaller one gains little.
	minBinnedPixels = 200_000
	maxBinning      = 8
)

// MaxBinning returns the largest result that Spec.Binning has for a crop of the given size, whatever the model is.
func MaxBinning(crop image.Point) int {
	n := maxBinning
	for n > 1 && (crop.X/n)*(crop.Y/n) < minBinnedPixels {
		n--
	}
	return n
}

// Binning returns the factor by which a located crop of the given size is binned for this input. It is 1 if the crop
// is sampled at full resolution.
func (s Spec) Binning(crop image.Point) int {
	if !s.Binned || MaxBinning(crop) == 1 {
		return 1
	}
	w, h := s.resizedSize(crop.X, crop.Y)
	shrink := min(crop.X/w, crop.Y/h)
	return min(1+(shrink-1)/shrinkPerStep, MaxBinning(crop))
}

// binnedSize divides a size by the binning, and rounds up.
func binnedSize(size image.Point, binning int) image.Point {
	return size.Add(image.Pt(binning-1, binning-1)).Div(binning)
}

// HasBinnedCopies reports whether a training crop is followed by the copies that Spec.BinnedCopy describes.
func HasBinnedCopies(crop inspection.Image) bool {
	_, found := Spec{Width: 1, Height: 1, Resize: Stretch, Binned: true}.BinnedCopy(crop)
	return found
}

// BinnedCopy returns the copy of a training crop that this input sees, or false if the input sees the crop itself.
//
// Teaching cuts its crops before it has chosen the model's size. So locate.Cutter appends one further PNG to a large
// crop's PNG for each binning from 2 to MaxBinning. Decoders ignore these bytes.
func (s Spec) BinnedCopy(crop inspection.Image) (inspection.Image, bool) {
	data := crop.Data.Bytes()
	full, err := readPNGHeader(data)
	size := image.Pt(full.Width, full.Height)
	binning := s.Binning(size)
	if err != nil || binning == 1 {
		return crop, false
	}
	for range binning - 1 {
		data = afterPNG(data)
	}
	if h, err := readPNGHeader(data); err != nil || image.Pt(h.Width, h.Height) != binnedSize(size, binning) {
		return crop, false
	}
	return inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, data)}, true
}
