//go:build gocv_specific_modules

package imaging

import (
	"fmt"
	"image"
	"math"

	"gocv.io/x/gocv"
)

// coarseSide is the size to which images are shrunk for the first, rough estimate of their shift. It is the length of
// the longer side, in pixels.
const coarseSide = 128

// finePixels limits the cost of aligning a frame with its template. About this many pixels are compared for each shift
// that is tried.
const finePixels = 200_000

// minCoarseSide keeps enough rows or columns of a narrow image, such as a line scan, to measure a shift across it.
const minCoarseSide = 32

// coarseSize returns the downsampled size, and the reduction factor of the longer side.
//
// Each side is rounded up to an even length that the DFT takes without padding, because OpenCV's phaseCorrelate is half
// a pixel off if the padded length is odd. See test/upstream/opencv-phasecorrelate-odd-size.sh.
func coarseSize(w, h int) (size image.Point, factor float64) {
	factor = max(float64(max(w, h))/coarseSide, 1)
	shrink := func(n int) int {
		side := max(int(math.Round(float64(n)/factor)), min(n, minCoarseSide))
		return 2 * gocv.GetOptimalDFTSize((side+1)/2)
	}
	return image.Pt(shrink(w), shrink(h)), factor
}

// downsample writes a small floating-point copy of a grey image into dst.
func (w *Worker) downsample(gray *Image, dst *gocv.Mat) error {
	size, _ := coarseSize(gray.w, gray.h)
	if err := w.small.resize(gray, size.X, size.Y, gocv.InterpolationArea); err != nil {
		return err
	}
	m, err := w.small.mat()
	if err != nil {
		return err
	}
	defer m.Close()
	return m.ConvertTo(dst, gocv.MatTypeCV32F)
}

// Align estimates how far image p is shifted from template t, to about half a pixel. It searches for the smallest mean
// squared difference from two starting points: no shift, and an estimate from phase correlation. The better result is
// refined to subpixel precision.
//
// The result ok is false if either image has no contrast. The template must have been created with the argument
// `aligns` set to true. The error wraps inspection.ErrImage if the sizes differ.
func (w *Worker) Align(t *Template, p *Image) (s Shift, ok bool, err error) {
	if err := t.CheckSize(p); err != nil {
		return Shift{}, false, err
	}
	gray, err := w.grayOf(p)
	if err != nil {
		return Shift{}, false, fmt.Errorf("align image: %w", err)
	}
	reference := &t.full
	if reference.c == 3 {
		reference = &t.gray
	}
	if isFlat(gray) || isFlat(reference) {
		return Shift{}, false, nil
	}
	guess, err := w.phaseCorrelate(t, gray)
	if err != nil {
		return Shift{}, false, fmt.Errorf("align image: %w", err)
	}
	f := shiftSearch{
		frame:     gray,
		reference: reference,
		step:      max(gray.w*gray.h/finePixels, 1),
		cache:     map[image.Point]float64{},
	}
	// The guess can be off by a good part of a downsampled pixel, which in a large frame is too far for single steps.
	closer := guess
	_, factor := coarseSize(gray.w, gray.h)
	for stride := int(factor / 4); stride > 2; stride /= 2 {
		closer = f.descend(closer, stride)
	}
	best := f.descend(guess, 1)
	for _, start := range []image.Point{{}, closer} {
		if other := f.descend(start, 1); f.cost(other) < f.cost(best) {
			best = other
		}
	}
	return f.refine(best), true, nil
}

func isFlat(p *Image) bool {
	for _, v := range p.buf {
		if v != p.buf[0] {
			return false
		}
	}
	return true
}

// phaseCorrelate roughly estimates the image's shift from the template, using downsampled copies. The result is in
// pixels of the full-size frame.
func (w *Worker) phaseCorrelate(t *Template, gray *Image) (image.Point, error) {
	small := gocv.NewMat()
	defer small.Close()
	if err := w.downsample(gray, &small); err != nil {
		return image.Point{}, err
	}
	// Clone the template, because PhaseCorrelate may modify its inputs when it applies the window function.
	reference := t.small.Clone()
	defer reference.Close()
	found, _ := gocv.PhaseCorrelate(reference, small, t.window)
	size, _ := coarseSize(gray.w, gray.h)
	x := float64(found.X) * float64(gray.w) / float64(size.X)
	y := float64(found.Y) * float64(gray.h) / float64(size.Y)
	if math.IsNaN(x) || math.IsNaN(y) || math.Abs(x) > float64(gray.w) || math.Abs(y) > float64(gray.h) {
		return image.Point{}, nil
	}
	return image.Pt(int(math.Round(x)), int(math.Round(y))), nil
}

// shiftSearch minimizes the mean squared difference between a frame and its reference over integer shifts.
type shiftSearch struct {
	frame, reference *Image
	step             int
	cache            map[image.Point]float64
}

// cost returns the mean squared difference between the two images at shift s. It returns infinity for a shift of half
// the image's width or height, or more.
func (f *shiftSearch) cost(s image.Point) float64 {
	if d, ok := f.cache[s]; ok {
		return d
	}
	d := math.Inf(1)
	if 2*abs(s.X) < f.frame.w && 2*abs(s.Y) < f.frame.h {
		d = shiftedDistance(f.frame, f.reference, s.X, s.Y, f.step)
	}
	f.cache[s] = d
	return d
}

// maxSteps limits the iterations of descend. It can be small, because the initial guess is off by only a few pixels.
const maxSteps = 16

// neighbourSteps are the offsets of a pixel's eight neighbours.
var neighbourSteps = [...]image.Point{
	{X: -1},
	{X: 1},
	{Y: -1},
	{Y: 1},
	{X: -1, Y: -1},
	{X: 1, Y: -1},
	{X: -1, Y: 1},
	{X: 1, Y: 1},
}

// descend moves from s to the nearest minimum of the cost, in steps of `stride` pixels.
func (f *shiftSearch) descend(s image.Point, stride int) image.Point {
	for range maxSteps {
		next := s
		for _, d := range neighbourSteps {
			if to := s.Add(d.Mul(stride)); f.cost(to) < f.cost(next) {
				next = to
			}
		}
		if next == s {
			break
		}
		s = next
	}
	return s
}

// refine finds the subpixel minimum by parabolic interpolation on each axis.
func (f *shiftSearch) refine(s image.Point) Shift {
	axis := func(d image.Point) float64 {
		before := f.cost(s.Sub(d))
		here := f.cost(s)
		after := f.cost(s.Add(d))
		curvature := before - 2*here + after
		if !(curvature > 0) || math.IsInf(curvature, 1) {
			return 0
		}
		return min(max((before-after)/(2*curvature), -0.5), 0.5)
	}
	return Shift{X: float64(s.X) + axis(image.Pt(1, 0)), Y: float64(s.Y) + axis(image.Pt(0, 1))}
}

func abs(n int) int { return max(n, -n) }
