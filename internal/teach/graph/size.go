package graph

import (
	"cmp"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// The limits for the side length of a square input, in px.
const (
	MinSide = 128
	MaxSide = 640
)

// DefaultSide returns the default side length of the model's input image, in pixels. It is 384 for grade Standard,
// which loses accuracy below that. It is smaller for grade Fine, which would be too slow at 384.
func (g Grade) DefaultSide() int {
	if g.NeedsDINO() {
		return g.SideLike(256)
	}
	return 384
}

// SideLike returns the side of the input, in px, at which the grade's coarsest scale has as many patches as the grade
// Fine has at the given side. For example, the grade Multiscale needs 448 px to match 256 px.
func (g Grade) SideLike(side int) int {
	if g == Multiscale {
		return side * coarserPatch / Stride
	}
	return side
}

// SizeFor is like the function SizeFor, for a model of this grade.
func (g Grade) SizeFor(ratio float64, side int) Size {
	if g != Multiscale {
		return SizeFor(ratio, side)
	}
	s := SizeFor(ratio, side*Stride/coarserPatch)
	return Size{Width: s.columns() * coarserPatch, Height: s.rows() * coarserPatch, Patch: finerPatch}
}

// Size describes a model's input image and its grid of patches.
type Size struct {
	Width, Height int // Width and Height are in pixels, and are multiples of the side of a patch.
	// Patch is the side of a patch in pixels, if the model has the grade Multiscale. Otherwise Patch is 0, and the side
	// is Stride.
	Patch int
}

// SizeFor returns a model input size with about side*side pixels and about the given aspect ratio (width/height). The
// ratio is clamped to between 1/8 and 8.
func SizeFor(ratio float64, side int) Size {
	ratio = min(max(ratio, 1./8), 8)
	best := Size{}
	minError := math.Inf(1)
	for w := Stride; w <= 4*side; w += Stride {
		h := max(int(float64(w)/ratio/Stride+0.5), 1) * Stride
		fitError := math.Abs(
			float64(w*h)/float64(side*side)-1,
		) + math.Abs(
			float64(w)/float64(h)/ratio-1,
		)
		if fitError < minError {
			best = Size{Width: w, Height: h}
			minError = fitError
		}
	}
	return best
}

func (s Size) patchSide() int { return cmp.Or(s.Patch, Stride) }
func (s Size) rows() int      { return s.Height / s.patchSide() }
func (s Size) columns() int   { return s.Width / s.patchSide() }

// Patches returns how many square patches fit in an image of this size. Patches are numbered row by row.
func (s Size) Patches() int { return s.rows() * s.columns() }

// PatchAt returns the number of the patch that contains the input's pixel (x, y).
func (s Size) PatchAt(x, y int) int { return y/s.patchSide()*s.columns() + x/s.patchSide() }

// PatchesIn returns the patches that a box overlaps. The box is in px of the input.
func (s Size) PatchesIn(b inspection.Box) (patches []int) {
	side := float64(s.patchSide())
	for i := range s.Patches() {
		x := float64(i%s.columns()) * side
		y := float64(i/s.columns()) * side
		if max(x, b.X1) < min(x+side, b.X2) && max(y, b.Y1) < min(y+side, b.Y2) {
			patches = append(patches, i)
		}
	}
	return patches
}

// PeakBox returns a box around the strongest anomaly, given one value per patch. The box covers the peak and all
// connected patches whose value is at least (median + peak) / 2. Its coordinates are pixels in an image of the given
// size.
func (s Size) PeakBox(values []float64, image inspection.Size) inspection.Box {
	peak := slices.Max(values)
	level := (peak + vision.Median(values)) / 2
	w := float64(image.Width) / float64(s.columns())
	h := float64(image.Height) / float64(s.rows())
	at := slices.Index(values, peak)
	high := vision.BitmapOf(s.columns(), s.rows(), func(i int) bool { return values[i] >= level })
	for _, patches := range high.Region().Components8() {
		if b := inspection.BoxOf(patches.Bounds()); patches.Has(at%high.W, at/high.W) {
			return inspection.Box{X1: b.X1 * w, Y1: b.Y1 * h, X2: b.X2 * w, Y2: b.Y2 * h}
		}
	}
	return inspection.Box{}
}
