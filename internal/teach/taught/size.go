package taught

import (
	"math"

	"github.com/assay-vision/assay/inspection"
)

// Sides of a square input, px.
const (
	MinSide = 128
	MaxSide = 640
)

// DefaultSide returns the side of a grade's input, px. The small backbone alone loses accuracy below 384, and DINOv2
// would take too long at that size.
func (g Grade) DefaultSide() int {
	if g == Fine {
		return 256
	}
	return 384
}

// Size is a graph's input, px. Both sides are multiples of Stride.
type Size struct{ Width, Height int }

// SizeFor returns the input size that best matches an aspect ratio (width over height) and an area of side x side. The
// ratio is clamped to 8:1.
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
			best = Size{w, h}
			minError = fitError
		}
	}
	return best
}

func (s Size) rows() int    { return s.Height / Stride }
func (s Size) columns() int { return s.Width / Stride }

// Patches is how many patches an image has. They are numbered row by row.
func (s Size) Patches() int { return s.rows() * s.columns() }

// PatchesIn returns the patches that a box overlaps. The box is in px of the input.
func (s Size) PatchesIn(b inspection.Box) (patches []int) {
	for i := range s.Patches() {
		x := float64(i % s.columns() * Stride)
		y := float64(i / s.columns() * Stride)
		if max(x, b.X1) < min(x+Stride, b.X2) && max(y, b.Y1) < min(y+Stride, b.Y2) {
			patches = append(patches, i)
		}
	}
	return patches
}
