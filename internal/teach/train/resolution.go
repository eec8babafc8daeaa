package train

import (
	"cmp"
	"image"
	"image/color"
	"math"
	"slices"
)

// MinDefectPixels is the smallest defect width that a model is likely to see, in pixels of its resized input image.
const MinDefectPixels = 3

// Narrowest returns the shortest side of any marked defect, in pixels of the resized image. It returns +Inf if no
// defect is marked.
func (d LearnedDefect) Narrowest() float64 {
	side := math.Inf(1)
	for _, b := range d.Boxes {
		side = min(side, b.W(), b.H())
	}
	return side
}

// TooSmall reports whether any marked defect is narrower than MinDefectPixels after resizing.
func (d LearnedDefect) TooSmall() bool { return d.Narrowest() < MinDefectPixels }

// InputImage returns a sample training image as the model sees it, with ignored areas in grey. It picks the bad image
// with the narrowest defect, which best shows the detail lost by resizing. If there are no bad images, it picks the
// good image with the lowest score.
func (m *Model) InputImage() *image.NRGBA {
	shown := *slices.MinFunc(m.Images, func(a, b ScoredImage) int { return cmp.Compare(a.Score, b.Score) }).Resized
	if len(m.Defects) > 0 {
		byWidth := func(a, b LearnedDefect) int { return cmp.Compare(a.Narrowest(), b.Narrowest()) }
		shown = *slices.MinFunc(m.Defects, byWidth).Resized
	}
	shown.Pix = slices.Clone(shown.Pix)
	for i, visible := range m.float.extractor.Mask {
		if visible == 0 {
			shown.Set(i%m.Size.Width, i/m.Size.Width, color.Gray{Y: 128})
		}
	}
	return &shown
}
