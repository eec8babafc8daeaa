package dotgrid

import (
	"math"
	"math/cmplx"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
)

// ringRadius is the radius of the circle that is sampled to detect a corner. It is in pixels of the image being
// searched, which may be downsampled.
const ringRadius = 4

// findChessboard returns the inner corners of the largest chessboard, with their grid positions. It searches an image
// pyramid, because blurred or overexposed corners can be detected only at a lower resolution. The corners are always
// refined at full resolution.
func findChessboard(im *vision.Raster) (grid []mark) {
	const minSide = 100 // Stop shrinking the image once a side is below minSide pixels.
	level := im
	for scale := 1.0; min(level.W, level.H) >= minSide; scale *= 2 {
		c := candidates{adjacent: func(a, b mark) bool { return shareAnEdge(im, a, b) }}
		for _, m := range findCorners(level) {
			if at, found := centreOfSymmetry(im, m.at*complex(scale, 0), scale); found {
				m.at = at
				c.marks = append(c.marks, m)
			}
		}
		// Use this coarser level only if it finds clearly more corners. Coarser levels are less reliable, because the
		// area sampled around a corner may reach into other squares.
		if found := c.largestGrid(); 7*len(found) > 8*len(grid) {
			grid = found
		}
		level = &vision.Pyramid{}.Build(*level, 1)[1]
	}
	return grid
}

// findCorners returns the points that look like chessboard corners. It uses a detector similar to ChESS (Bennett and
// Lasenby, 2014), which samples a ring around each pixel. Around a true corner, the brightness rises and falls twice,
// and opposite points are equally bright. The ring's mean also equals the brightness at the centre.
func findCorners(im *vision.Raster) (corners []mark) {
	const (
		pairs       = 8
		minResponse = 6 // minResponse is the detection threshold for a corner, in grey levels.
	)
	var offsets [pairs]int
	var waves [pairs]complex128
	for k := range pairs {
		way := cmplx.Rect(1, math.Pi*float64(k)/pairs)
		offsets[k] = int(math.Round(ringRadius*imag(way)))*im.W + int(math.Round(ringRadius*real(way)))
		waves[k] = way * way
	}
	respond := func(i int) (response, contrast float64) {
		var harmonic complex128
		var sum, asymmetry float64
		for k, offset := range offsets {
			a := float64(im.Pix[i+offset])
			b := float64(im.Pix[i-offset])
			harmonic += complex(a+b, 0) * waves[k]
			sum += a + b
			asymmetry += math.Abs(a - b)
		}
		contrast = 2 * math.Sqrt(real(harmonic*cmplx.Conj(harmonic))) / pairs
		return contrast - 2*asymmetry/pairs - 2*math.Abs(sum/(2*pairs)-float64(im.Pix[i])), contrast
	}
	inner := im.Bounds().Inset(ringRadius + 2)
	for y := inner.Min.Y; y < inner.Max.Y; y++ {
		for x := inner.Min.X; x < inner.Max.X; x++ {
			i := y*im.W + x
			response, contrast := respond(i)
			isPeak := response >= minResponse
			for k := 0; isPeak && k < 25; k++ {
				j := i + (k/5-2)*im.W + k%5 - 2
				other, _ := respond(j)
				isPeak = other < response || other == response && j >= i
			}
			if isPeak {
				corners = append(corners, mark{at: complex(float64(x)+0.5, float64(y)+0.5), contrast: contrast})
			}
		}
	}
	return corners
}

// centreOfSymmetry refines the rough position of a corner. It uses Gauss-Newton steps to find the nearby point about
// which the image is most symmetric under a 180° rotation. The result `found` is false if there is no such point. The
// argument `scale` is the distance between samples, in pixels.
//
// Tilt, gamma and overexposure preserve the symmetry. Uneven lighting does not, so a brightness gradient is fitted too.
func centreOfSymmetry(im *vision.Raster, rough complex128, scale float64) (at complex128, found bool) {
	const steps = 6
	unit := complex(scale, 0)
	at = rough
	for range steps {
		// slopes is the Jacobian of errs. The four unknowns are the centre's position (x, y) and the lighting gradient
		// (x, y).
		var slopes [4][]float64
		var errs []float64
		for y := 0.5; y < ringRadius; y++ {
			for x := 0.5 - ringRadius; x < ringRadius; x++ {
				arm := complex(x, y) * unit
				asymmetry := func(p complex128) float64 { return greyAt(im, p+arm) - greyAt(im, p-arm) }
				grey := greyAt(im, at+arm) + greyAt(im, at-arm)
				errs = append(errs, asymmetry(at))
				slopes[0] = append(slopes[0], asymmetry(at+unit/2)-asymmetry(at-unit/2))
				slopes[1] = append(slopes[1], asymmetry(at+unit*0.5i)-asymmetry(at-unit*0.5i))
				slopes[2] = append(slopes[2], x*grey)
				slopes[3] = append(slopes[3], y*grey)
			}
		}
		step := vision.LeastSquares(slopes[:], errs, 1)
		if at -= unit * complex(step[0], step[1]); !(cmplx.Abs(at-rough) < 2*scale) {
			return 0, false
		}
	}
	return at, true
}

// shareAnEdge reports whether two corners are joined by the edge of a chessboard square. If they are, one side of the
// connecting line is consistently darker. The samples are taken close to the line, to avoid the markers that a ChArUco
// board has in its white squares.
func shareAnEdge(im *vision.Raster, a, b mark) bool {
	const (
		// Brightness is sampled on both sides of the line from a to b, at a distance of asideShare times the line's
		// length.
		asideShare = 0.08
		minAsidePx = 2
	)
	side := b.at - a.at
	aside := side * complex(0, max(asideShare, minAsidePx/cmplx.Abs(side)))
	stepAt := func(share float64) float64 {
		p := a.at + side*complex(share, 0)
		return greyAt(im, p+aside) - greyAt(im, p-aside)
	}
	// On a chessboard, the dark and light sides swap just past each corner. Steps 7 and 8 check for that, which rules
	// out points on the board's margin.
	steps := [9]float64{7: -stepAt(-0.2), 8: -stepAt(1.2)}
	for k := range 7 {
		steps[k] = stepAt(0.2 + 0.1*float64(k))
	}
	least := max(a.contrast, b.contrast) / 4
	return slices.Min(steps[:]) > least || slices.Max(steps[:]) < -least
}

// greyAt returns the bilinearly interpolated grey value at p, which is clamped to the image.
func greyAt(im *vision.Raster, p complex128) float64 { return im.At(real(p), imag(p)) }
