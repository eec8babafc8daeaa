// Package dotgrid draws a grid of dots, and calibrates a camera from one image of it. See ADR 0097.
package dotgrid

import (
	"cmp"
	"fmt"
	"image"
	"math"
	"math/cmplx"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

const (
	minDots = 100
	// MaxErrorPx is the largest Fit.ErrorPx of a calibration that is accepted.
	MaxErrorPx = 0.5
	// outlierPx catches a curled corner, which hardly moves the mean. One outlier is a speck on a dot, and does no harm.
	outlierPx = 3 * MaxErrorPx
)

// Fit is a calibration with its evidence.
type Fit struct {
	inspection.Calibration
	PitchMM float64 `json:"pitch_mm"`
	Count   int     `json:"count"` // of dots
	// ErrorPx and WorstPx are the root mean square and the largest error of every second dot, if only the others are
	// fitted. The calibration itself uses all.
	ErrorPx float64 `json:"error_px"`
	WorstPx float64 `json:"worst_px"`
}

// Calibrate fits a square grid of dark dots, which may overfill the image. The image's origin must be (0, 0). The
// error wraps inspection.ErrInvalid: there is no grid, or it fits poorly.
func Calibrate(im *image.Gray, pitchMM float64) (*Fit, error) {
	if !(pitchMM >= 0.001 && pitchMM <= 1000) {
		return nil, fmt.Errorf("%w: the pitch is %g mm: give the distance between the centres of two dots",
			inspection.ErrInvalid, pitchMM)
	}
	grid := numberDots(findDots(im))
	if len(grid) < minDots {
		return nil, fmt.Errorf(
			"%w: a grid of only %d dots was found: show at least %d dark dots, each 5 px wide or more",
			inspection.ErrInvalid,
			len(grid),
			minDots,
		)
	}
	origin, pitch := similarity(grid)
	var all []pair
	var halves [2][]pair // as the colours of a chessboard
	for _, d := range grid {
		p := pair{seen: pointOf(d.at), ideal: pointOf(origin + pitch*d.place)}
		half := int(real(d.place)+imag(d.place)) & 1
		halves[half] = append(halves[half], p)
		all = append(all, p)
	}
	f := &Fit{PitchMM: pitchMM, Count: len(grid)}
	f.Size = inspection.Size{Width: im.Rect.Dx(), Height: im.Rect.Dy()}
	f.PxPerMM = cmplx.Abs(pitch) / pitchMM
	f.Dots = convexHull(grid)
	f.Calibration = minimise(f.Calibration, halves[0])
	errs := residuals(f.Calibration, halves[1])
	outliers := 0
	for e := range slices.Chunk(errs, 2) {
		off := math.Hypot(e[0], e[1])
		f.WorstPx = max(f.WorstPx, off)
		if off > outlierPx {
			outliers++
		}
	}
	if f.ErrorPx = math.Sqrt(product(errs, errs) / float64(len(halves[1]))); !(f.ErrorPx <= MaxErrorPx) {
		return nil, fmt.Errorf("%w: the error on dots left out of the fit is %.2f px, and at most %g px is accepted: "+
			"glue the grid to a flat plate and focus on it, or use a lens with less distortion",
			inspection.ErrInvalid, f.ErrorPx, MaxErrorPx)
	}
	if outliers > 1 {
		return nil, fmt.Errorf("%w: %d dots are more than %g px off: clean the grid, and flatten it",
			inspection.ErrInvalid, outliers, outlierPx)
	}
	f.Calibration = minimise(f.Calibration, all)
	return f, nil
}

type pair struct{ seen, ideal inspection.Point }

func pointOf(p complex128) inspection.Point { return inspection.Point{X: real(p), Y: imag(p)} }

// similarity returns the perfect grid that lies nearest to the dots, by least squares.
func similarity(grid []dot) (origin, pitch complex128) {
	n := complex(float64(len(grid)), 0)
	var at, place, covariance, variance complex128
	for _, d := range grid {
		at += d.at / n
		place += d.place / n
	}
	for _, d := range grid {
		covariance += (d.at - at) * cmplx.Conj(d.place-place)
		variance += (d.place - place) * cmplx.Conj(d.place-place)
	}
	pitch = covariance / variance
	return at - pitch*place, pitch
}

// residuals returns x and y of each pair's error.
func residuals(c inspection.Calibration, pairs []pair) []float64 {
	errs := make([]float64, 0, 2*len(pairs))
	for _, p := range pairs {
		got := c.Rectify(p.seen)
		errs = append(errs, got.X-p.ideal.X, got.Y-p.ideal.Y)
	}
	return errs
}

func product(a, b []float64) (sum float64) {
	for i := range a {
		sum += a[i] * b[i]
	}
	return sum
}

const terms = len(inspection.Calibration{}.Terms)

// minimise is Levenberg's method. Its damping also holds the centre of a lens that has no distortion.
func minimise(c inspection.Calibration, pairs []pair) inspection.Calibration {
	const (
		rounds = 60
		nudge  = 1e-7
	)
	errs := residuals(c, pairs)
	damping := 1e-3 * float64(len(pairs)*c.Size.Width*c.Size.Height)
	for range rounds {
		var slopes [terms][]float64
		for i := range slopes {
			nudged := c
			nudged.Terms[i] += nudge
			slopes[i] = residuals(nudged, pairs)
			for k, e := range errs {
				slopes[i][k] = (slopes[i][k] - e) / nudge
			}
		}
		var normal [terms][terms + 1]float64
		for i := range slopes {
			for j := range slopes {
				normal[i][j] = product(slopes[i], slopes[j])
			}
			normal[i][i] += damping
			normal[i][terms] = product(slopes[i], errs)
		}
		next := c
		for i, step := range solve(normal) {
			next.Terms[i] -= step
		}
		if after := residuals(next, pairs); product(after, after) < product(errs, errs) {
			c = next
			errs = after
			damping /= 4
		} else {
			damping *= 8
		}
	}
	return c
}

// solve is Gauss-Jordan elimination. A positive definite matrix needs no pivoting.
func solve(m [terms][terms + 1]float64) (x [terms]float64) {
	for i := range terms {
		for j := range terms {
			factor := m[j][i] / m[i][i]
			for k := i; j != i && k <= terms; k++ {
				m[j][k] -= factor * m[i][k]
			}
		}
	}
	for i := range x {
		x[i] = m[i][terms] / m[i][i]
	}
	return x
}

// convexHull is Andrew's monotone chain, on whole pixels.
func convexHull(grid []dot) (hull inspection.Area) {
	var points []complex128
	for _, d := range grid {
		points = append(points, complex(math.Round(real(d.at)), math.Round(imag(d.at))))
	}
	slices.SortFunc(points, func(a, b complex128) int {
		return cmp.Or(cmp.Compare(real(a), real(b)), cmp.Compare(imag(a), imag(b)))
	})
	for range 2 {
		var chain []complex128
		for _, p := range points {
			for n := len(chain); n >= 2 && imag((p-chain[n-2])*cmplx.Conj(chain[n-1]-chain[n-2])) <= 0; n-- {
				chain = chain[:n-1]
			}
			chain = append(chain, p)
		}
		for _, p := range chain[1:] {
			hull.Polygon = append(hull.Polygon, pointOf(p))
		}
		slices.Reverse(points)
	}
	return hull
}
