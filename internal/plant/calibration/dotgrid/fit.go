// Package dotgrid draws a grid of dots, and calibrates a camera from one image of such a grid or of a chessboard. See
// ADR 0140.
package dotgrid

import (
	"fmt"
	"image"
	"math"
	"math/cmplx"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// MaxErrorPx is the largest Fit.ErrorPx of a calibration that is accepted.
const MaxErrorPx = 0.5

// Fit is a calibration together with measures of its quality. The fitted points are the centres of dots, or the inner
// corners of a chessboard.
type Fit struct {
	inspection.Calibration
	PitchMM    float64 `json:"pitch_mm"`
	Chessboard bool    `json:"chessboard,omitempty"`
	Count      int     `json:"count"` // the number of points that were fitted
	// ErrorPx and WorstPx are the RMS and maximum errors from a hold-out test, which fits half of the points and
	// measures the other half. The final calibration uses all points.
	ErrorPx float64 `json:"error_px"`
	WorstPx float64 `json:"worst_px"`
	// Dropped lists the points at the edge of the target that were ignored as outliers, in image pixels. The calibrated
	// area therefore does not include them.
	Dropped []inspection.Point `json:"-"`
}

// FieldOfView returns the image's width and height in mm, using the scale at the centre of the calibrated area. They
// cannot be computed from PxPerMM alone, because pixels may not be square.
func (f *Fit) FieldOfView() (width, height float64) {
	box := f.Dots.Bounds()
	middle := complex(box.X1+box.X2, box.Y1+box.Y2) / 2
	mmPerPx := func(step complex128) float64 {
		a := f.Rectify(pointOf(middle))
		b := f.Rectify(pointOf(middle + step))
		return math.Hypot(a.X-b.X, a.Y-b.Y) / f.PxPerMM
	}
	return float64(f.Size.Width) * mmPerPx(1), float64(f.Size.Height) * mmPerPx(1i)
}

// Calibrate computes a camera calibration from an image of a target: a square grid of dark or bright dots, or a
// chessboard. The target may extend beyond the image. The image's origin must be (0, 0). The argument pitchMM is the
// distance between the centres of neighbouring dots, or the side of a square.
//
// The error wraps inspection.ErrInvalid if the target is missing or fits poorly. The error is an *OutlierError if only
// some inner points do not fit.
func Calibrate(im *image.Gray, pitchMM float64) (*Fit, error) {
	if !(pitchMM >= 0.001 && pitchMM <= 1000) {
		return nil, fmt.Errorf("%w: the pitch is %g mm: give the distance between the centres of two dots, "+
			"or the side of a square", inspection.ErrInvalid, pitchMM)
	}
	grid, isChessboard, err := findTarget(im)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", inspection.ErrInvalid, err)
	}
	size := inspection.Size{Width: im.Rect.Dx(), Height: im.Rect.Dy()}
	inliers, outliers := newModel(grid, size).splitOutliers(grid)
	kept, inner := trimRim(inliers, outliers)
	// If there are too many outliers, or trimRim dropped over half of the points, undo the trimming. Every outlier then
	// counts as an error.
	if 3*len(outliers) > len(grid) || 2*len(kept) < len(grid) {
		kept = grid
		inner = outliers
	}
	f := &Fit{PitchMM: pitchMM, Chessboard: isChessboard, Count: len(kept), Dropped: positionsOf(outliers)}
	// Split the points into two halves, like the colours of a chessboard. Fit one half, and measure the error on the
	// other half.
	var halves [2][]mark
	for _, d := range kept {
		half := int(real(d.place)+imag(d.place)) & 1
		halves[half] = append(halves[half], d)
	}
	m := newModel(kept, size).fitted(halves[0])
	errs := m.distances(halves[1])
	if f.ErrorPx = math.Sqrt(floats.Dot(errs, errs) / float64(len(errs))); !(f.ErrorPx <= MaxErrorPx) {
		return nil, fmt.Errorf(
			"%w: the error on points left out of the fit is %.2f px, and at most %g px is accepted: "+
				"glue the target to a flat plate and focus on it, or use a lens with less distortion",
			inspection.ErrInvalid,
			f.ErrorPx,
			MaxErrorPx,
		)
	}
	if !isChessboard {
		if err := checkSquare(grid); err != nil {
			return nil, fmt.Errorf("%w: %w", inspection.ErrInvalid, err)
		}
	}
	if len(inner) > 0 {
		return nil, &OutlierError{Size: size, Places: positionsOf(inner)}
	}
	f.WorstPx = slices.Max(errs)
	f.Calibration = m.fitted(kept).Calibration
	f.PxPerMM = cmplx.Abs(m.pitch) / pitchMM
	f.Dots.Polygon = hullOf(kept, func(d mark) complex128 { return d.at })
	return f, nil
}

// model is a calibration that is being fitted. It includes the ideal grid onto which the calibration should map the
// detected points.
type model struct {
	inspection.Calibration
	origin, pitch complex128 // the perfect grid's origin and spacing, in px
	// isOblong is true if the pixels are not square, so that Calibration.Oblong must be fitted too.
	isOblong bool
}

func newModel(grid []mark, size inspection.Size) (m model) {
	const minOblong = 0.05
	m.Size = size
	m.origin, m.pitch = similarity(grid)
	// Non-square pixels make the grid's cells look stretched along the x or y axis. cell is a complex number, and
	// real(cell) measures that stretch.
	cell, _ := cellOf(grid)
	m.isOblong = stretch(complex(real(cell), 0)).beyond(0) > minOblong
	return m
}

// move changes the model's i-th parameter by the given amount.
func (m *model) move(i int, by float64) {
	if i < len(m.Terms) {
		m.Terms[i] += by
	} else if m.isOblong {
		m.Oblong[i-len(m.Terms)] += by
	}
}

func pointOf(p complex128) inspection.Point { return inspection.Point{X: real(p), Y: imag(p)} }

// similarity fits an undistorted square grid to the detected points by least squares, and returns that grid's origin
// and spacing.
func similarity(grid []mark) (origin, pitch complex128) {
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

// residuals returns how far each corrected point is from its ideal position, in pixels. The result has two entries per
// point, x and y.
func (m model) residuals(marks []mark) []float64 {
	errs := make([]float64, 0, 2*len(marks))
	for _, d := range marks {
		got := m.Rectify(pointOf(d.at))
		want := m.origin + m.pitch*d.place
		errs = append(errs, got.X-real(want), got.Y-imag(want))
	}
	return errs
}

// distances returns the distance of each corrected point from its ideal position, in pixels.
func (m model) distances(marks []mark) (lengths []float64) {
	for e := range slices.Chunk(m.residuals(marks), 2) {
		lengths = append(lengths, math.Hypot(e[0], e[1]))
	}
	return lengths
}

const terms = len(model{}.Terms) + len(model{}.Oblong)

// fitted returns a copy of m that is fitted to marks by Levenberg's method (damped least squares). For a lens without
// distortion, the centre of distortion is undefined, and the damping keeps it from drifting.
func (m model) fitted(marks []mark) model {
	const (
		rounds = 60
		nudge  = 1e-7
	)
	errs := m.residuals(marks)
	damping := 1e-3 * float64(len(marks)*m.Size.Width*m.Size.Height)
	for range rounds {
		var slopes [terms][]float64
		for i := range slopes {
			nudged := m
			nudged.move(i, nudge)
			slopes[i] = nudged.residuals(marks)
			for k, e := range errs {
				slopes[i][k] = (slopes[i][k] - e) / nudge
			}
		}
		next := m
		for i, step := range vision.LeastSquares(slopes[:], errs, damping) {
			next.move(i, -step)
		}
		if after := next.residuals(marks); floats.Dot(after, after) < floats.Dot(errs, errs) {
			m = next
			errs = after
			damping /= 4
		} else {
			damping *= 8
		}
	}
	return m
}
