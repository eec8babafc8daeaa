package gauge

import (
	"math"
	"math/cmplx"
	"math/rand/v2"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
)

// point is a position or vector x + iy, in template pixels. Multiplying it by a unit vector rotates it.
type point = complex128

func dot(a, b point) float64          { return real(a)*real(b) + imag(a)*imag(b) }
func length(a point) float64          { return math.Sqrt(dot(a, a)) }
func scaled(a point, k float64) point { return complex(k*real(a), k*imag(a)) }

// shape is a line or a circle.
type shape struct {
	centre point // a circle's centre, or the centroid of a line's points
	normal point // normal is a line's unit normal, which points into the object. It is 0 for a circle.
	radius float64
}

func (s shape) isCircle() bool { return s.normal == 0 }

// depth returns the signed distance of p from the line or circle. The distance is positive inside the object and
// negative outside.
func (s shape) depth(p point) float64 {
	if s.isCircle() {
		return s.radius - length(p-s.centre)
	}
	return dot(p-s.centre, s.normal)
}

// crossing returns where a scan meets the shape. For a circle, the scan's origin must be the centre.
func (s shape) crossing(line scan) float64 {
	if s.isCircle() {
		return -s.radius
	}
	return -s.depth(line.origin) / dot(line.direction, s.normal)
}

// moments returns the centroid of the points, and the sum of (p - centroid)² in complex arithmetic. The square root of
// that sum gives the direction of the best-fitting line.
func moments(points []point) (centroid, squares point) {
	for _, p := range points {
		centroid += p
	}
	centroid = scaled(centroid, 1/float64(len(points)))
	for _, p := range points {
		squares += (p - centroid) * (p - centroid)
	}
	return centroid, squares
}

// normalOf returns the unit normal of a best-fit line, on the side to which `towards` points. The argument `squares` is
// the second result of moments.
func normalOf(squares, towards point) point {
	normal := cmplx.Sqrt(-squares)
	return scaled(normal, math.Copysign(1/length(normal), dot(normal, towards)))
}

// fitLine fits a straight line to the points by total least squares.
func fitLine(points []point, inwards point) shape {
	centroid, squares := moments(points)
	return shape{centre: centroid, normal: normalOf(squares, inwards)}
}

// makeParallel fits a common direction to two opposite edges.
func makeParallel(a, b *edge) {
	_, ofA := moments(a.inliers)
	_, ofB := moments(b.inliers)
	a.normal = normalOf(ofA+ofB, a.normal)
	b.normal = -a.normal
}

// plane accumulates the normal equations for a least-squares fit of the plane `z = dot(gradient, v) + constant`.
type plane [3][4]float64

func (p *plane) add(v point, z float64) {
	for i, term := range [...]float64{real(v), imag(v), 1} {
		p[i][0] += term * real(v)
		p[i][1] += term * imag(v)
		p[i][2] += term
		p[i][3] += term * z
	}
}

func (p *plane) solve() (gradient point, constant float64) {
	vision.Solve(p[0][:], p[1][:], p[2][:])
	return complex(p[0][3], p[1][3]), p[2][3]
}

// fitCircle fits a circle algebraically (Kåsa 1976). The result is exact for three points, but biased for a partial
// arc.
func fitCircle(points []point) shape {
	var fit plane
	for _, p := range points {
		v := p - points[0]
		fit.add(v, dot(v, v))
	}
	gradient, constant := fit.solve()
	centre := scaled(gradient, 0.5)
	return shape{centre: points[0] + centre, radius: math.Sqrt(constant + dot(centre, centre))}
}

// refineCircle improves circle s by Gauss-Newton iteration, minimising the squared distances to the points.
func refineCircle(s shape, points []point) shape {
	const maxSteps = 100
	for range maxSteps {
		var fit plane
		for _, p := range points {
			r := length(p - s.centre)
			fit.add(scaled(p-s.centre, 1/r), r-s.radius)
		}
		move, growth := fit.solve()
		s.centre += move
		s.radius += growth
		if !(length(move) > 1e-11) {
			break
		}
	}
	return s
}

// alwaysKeptPx is a distance from the fitted shape, in pixels. Points within this distance are never treated as
// outliers.
const alwaysKeptPx = 2

// inliers removes outliers, using a least-median fit (Rousseeuw 1984). It drops points that are more than three robust
// standard deviations from the shape, but always keeps points within 2 px.
func inliers(points []point, fit func([]point) shape) []point {
	const (
		minPoints     = 6
		tries         = 32
		sigmaOfMedian = 1.4826
	)
	if len(points) < minPoints {
		return nil
	}
	random := rand.New(rand.NewPCG(1, 1)) // fixed seed, so that measurements are repeatable
	var best shape
	least := math.Inf(1)
	triple := make([]point, 3)
	distances := make([]float64, min(len(points), 31))
	medianFrom := func(s shape) float64 {
		for i := range distances {
			distances[i] = math.Abs(s.depth(points[i*len(points)/len(distances)]))
		}
		return vision.Binned.QuantileInPlace(distances, 0.5)
	}
	for range tries {
		for i := range triple {
			triple[i] = points[random.IntN(len(points))]
		}
		candidate := fit(triple)
		if median := medianFrom(candidate); median < least {
			least = median
			best = candidate
		}
		// Stop early, because an even better fit would keep the same points.
		if 3*sigmaOfMedian*least < alwaysKeptPx/4.0 {
			break
		}
	}
	if math.IsInf(least, 1) {
		return nil
	}
	near := func(s shape) []point {
		limit := max(3*sigmaOfMedian*medianFrom(s), alwaysKeptPx)
		return slices.DeleteFunc(slices.Clone(points), func(p point) bool { return !(math.Abs(s.depth(p)) <= limit) })
	}
	// On an oval part, the best fit so far may match only half of the outline. Keep refitting to the nearby points
	// until their number stops growing.
	kept := near(best)
	for before := 0; len(kept) > before && len(kept) < len(points); {
		before = len(kept)
		kept = near(fit(kept))
	}
	return kept
}
