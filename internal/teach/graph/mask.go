package graph

import (
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// Mask has one value per input pixel, in row-major order. A 1 keeps the pixel, and a 0 replaces it with mid-grey. A nil
// Mask hides nothing.
type Mask []float32

// NewMask returns a mask that hides every input pixel that lies entirely within a box. The boxes are in px of the
// frame, and must not extend beyond it.
func NewMask(s Size, frame inspection.Size, boxes []inspection.Box) Mask {
	m := slices.Repeat(Mask{1}, s.Width*s.Height)
	sx := float64(s.Width) / float64(frame.Width)
	sy := float64(s.Height) / float64(frame.Height)
	const rounding = 1e-9
	for _, b := range boxes {
		for y := int(math.Ceil(b.Y1 * sy)); y < int(b.Y2*sy+rounding); y++ {
			for x := int(math.Ceil(b.X1 * sx)); x < int(b.X2*sx+rounding); x++ {
				m[y*s.Width+x] = 0
			}
		}
	}
	return m
}

// HiddenFraction returns how much of the images the mask hides, from 0 to 1. Area alone would mislead, because a small
// mask could hide a whole part on a plain background. So it also computes the fraction of edge energy that is hidden,
// and returns the larger of the two fractions. The images must have the same size as the mask.
func (m Mask) HiddenFraction(images []*image.NRGBA) float64 {
	if m == nil {
		return 0
	}
	var area, edges, hiddenEdges float64
	for _, visible := range m {
		area += float64(1-visible) / float64(len(m))
	}
	for _, im := range images {
		for y := 1; y < im.Rect.Dy(); y++ {
			for x := 1; x < im.Rect.Dx(); x++ {
				energy := edgeEnergy(im, x, y)
				edges += energy
				hiddenEdges += energy * float64(1-m[y*im.Rect.Dx()+x])
			}
		}
	}
	return max(area, hiddenEdges/max(edges, 1))
}

// edgeEnergy measures the local contrast at a pixel. It sums the squared RGB differences from the left and upper
// neighbours.
func edgeEnergy(im *image.NRGBA, x, y int) (energy float64) {
	here := im.PixOffset(x, y)
	left := im.PixOffset(x-1, y)
	above := im.PixOffset(x, y-1)
	for c := range 3 {
		dx := float64(im.Pix[here+c]) - float64(im.Pix[left+c])
		dy := float64(im.Pix[here+c]) - float64(im.Pix[above+c])
		energy += dx*dx + dy*dy
	}
	return energy
}
