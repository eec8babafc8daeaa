//go:build gocv_specific_modules

package imaging

import (
	"math"

	"github.com/assay-vision/assay/inference/vision"
)

// minContrast is the smallest contrast, in grey values, that Compare assumes for a template. Compare divides
// differences by the contrast. Without a minimum, noise or a slight lighting change on a plain surface would count as a
// huge difference.
const minContrast = 64

// Contrast returns the difference between the mean grey values of the template's bright and dark pixels, as separated
// by Otsu's threshold. It is 255 for a uniform template.
func (t *Template) Contrast() float64 { return t.contrast }

// These constants tune Compare. They were chosen with the training images of the DeepPCB data set; see
// models/pcb-pair/README.md.
const (
	// blockSide is the width and height, in pixels, of the square blocks over which Compare averages an image. The
	// blocks are large enough that moving an edge by a few pixels hardly changes their means.
	blockSide = 16
	// blockWeight scales up the squared error between block means. Without it, a change that covers only part of a
	// block would be averaged down too much.
	blockWeight = 3
	// flatVariance is the limit at which a template is too featureless to compare layouts. It applies to the variance
	// of the blocks' mean brightness, divided by the squared contrast.
	flatVariance = 0.005
)

// Compare measures how well p matches the template after the template is moved by shift. For large images it samples
// only some of the rows. The error wraps inspection.ErrImage if the sizes differ.
func (w *Worker) Compare(t *Template, p *Image, shift Shift) (Match, error) {
	if err := t.CheckSize(p); err != nil {
		return Match{}, err
	}
	// Treat a colour image as a grey image of three times the width.
	flat := func(p *Image) *Image {
		return &Image{buf: p.buf, w: p.w * p.c, h: p.h, c: 1}
	}
	dx := int(math.Round(shift.X))
	dy := int(math.Round(shift.Y))
	d := shiftedDistance(flat(p), flat(&t.full), dx*p.c, dy, max(p.w*p.h/finePixels, 1))
	if d < 0 { // the images do not overlap
		return Match{Difference: 1}, nil
	}
	c := max(t.contrast, minContrast)
	m := Match{Difference: min(d/(c*c), 1), Similarity: 1}
	b, ok := compareBlocks(p, &t.full, dx, dy)
	if !ok {
		return m, nil
	}
	m.Difference = min(m.Difference, blockWeight*b.squaredError/(c*c))
	if floor := flatVariance * c * c; b.templateVariance > floor {
		m.Similarity = max((2*b.covariance+floor)/(b.frameVariance+b.templateVariance+floor), 0)
	}
	return m, nil
}

// blockStats contains statistics for comparing a frame with its template. They are computed from the mean value of each
// 16 x 16 px block, and averaged over the colour channels. The unit is grey values squared.
type blockStats struct{ squaredError, frameVariance, templateVariance, covariance float64 }

// compareBlocks compares the two images block by block in the area where they overlap. It returns false if that area is
// too small for a whole block.
func compareBlocks(frame, template *Image, dx, dy int) (b blockStats, ok bool) {
	x, top := max(dx, 0), max(dy, 0)
	across := (frame.w - max(dx, -dx)) / blockSide
	bottom := frame.h + min(dy, 0)
	step := blockSide * max(frame.w*frame.h/maxFullScanPixels, 1)
	var sums [3][5]float64
	n := 0.0
	for y := top; y+blockSide <= bottom; y += step {
		addBlockMoments(&sums, frame, template, x, y, dx, dy, across)
		n += float64(across)
	}
	if n == 0 {
		return b, false
	}
	all := n * float64(frame.c)
	for _, s := range sums[:frame.c] {
		f := s[0]
		t := s[1]
		ff := s[2]
		tt := s[3]
		ft := s[4]
		b.squaredError += (ff + tt - 2*ft) / all
		b.frameVariance += (ff - f*f/n) / all
		b.templateVariance += (tt - t*t/n) / all
		b.covariance += (ft - f*t/n) / all
	}
	return b, true
}

// contrastOf computes an image's contrast, as defined by Template.Contrast.
func (w *Worker) contrastOf(p *Image) (float64, error) {
	gray, err := w.grayOf(p)
	if err != nil {
		return 0, err
	}
	_, darkMean, brightMean := vision.HistogramOf(gray.buf).Otsu()
	if brightMean == darkMean {
		return math.MaxUint8, nil
	}
	return brightMean - darkMean, nil
}
