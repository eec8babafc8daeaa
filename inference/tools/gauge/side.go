package gauge

import (
	"cmp"
	"math"
	"math/cmplx"

	"github.com/assay-vision/assay/inspection"
)

// minOffsetPx is how many pixels apart two search boxes must be for their order to determine the sign of a measurement.
// A smaller offset is probably just inaccurate drawing.
const minOffsetPx = 2

func middleOf(b inspection.Box) point { return complex(b.X1+b.X2, b.Y1+b.Y2) / 2 }

// signOf returns the sign of x, or 0 if |x| is below threshold.
func signOf(x, threshold float64) float64 {
	if math.Abs(x) < threshold {
		return 0
	}
	return math.Copysign(1, x)
}

// signed returns the distance (in pixels) or angle (in degrees) between a and b. The value is positive for a good part
// and negative for its mirror image. Which way is positive follows from the recipe's "side" key, or else from the
// positions of the search boxes. If that is unknown, the value is absolute and hasSign is false.
func (g *checker) signed(a, b shape) (value float64, hasSign bool) {
	from := g.features[0]
	to := g.features[1]
	var side float64
	switch {
	case g.measure == angle:
		turn := cmplx.Phase(b.normal/a.normal) / degree
		value = math.Copysign(180-math.Abs(turn), turn)
		side = sideOfAngle(from, to, a, b)
	case a.isCircle():
		value = b.depth(a.centre)
		side = sideOfDistance(to, from, b)
	default:
		value = a.depth(b.centre)
		side = sideOfDistance(from, to, a)
	}
	if side = cmp.Or(g.side, side); side == 0 {
		return math.Abs(value), false
	}
	value *= side
	if g.measure == angle && g.limits.max != nil && *g.limits.max >= 180 && value < g.limits.middle()-180 {
		value += 360 // a straight edge may bend either way, so treat -179.9 degrees as 180.1
	}
	return value, true
}

var _ inspection.RiskReporter = (*checker)(nil)

// Risk implements inspection.RiskReporter. It warns if a master has not been measured, and if a distance or angle is
// measured without a direction, because the part's mirror image would give the same reading and pass.
func (g *checker) Risk() inspection.Problem {
	if err := g.checkMeasured(); err != nil {
		return inspection.Problemf("RISK_MASTER_UNMEASURED", "%v", err)
	}
	if !g.hasBoxes() || g.side != 0 || g.isSymmetric() || g.boxesFixSide() {
		return inspection.Problem{}
	}
	return inspection.Problemf("RISK_MIRROR_IMAGE",
		"the boxes do not show the good part's side, so its mirror image would pass: "+
			"set side so that a good part has a positive value")
}

// boxesFixSide reports whether the search boxes give the same side in every image. A side that depends on the slant of
// the edges does not count, because a mirrored part has the opposite slant.
func (g *checker) boxesFixSide() bool {
	straight := g.features[0]
	other := g.features[1]
	if g.measure == angle {
		return signOf(imag(other.direction/straight.direction), degree/2) != 0
	}
	if straight.arcDeg > 0 {
		straight, other = other, straight
	}
	if straight.arcDeg > 0 { // The distance between two circles has no side.
		return true
	}
	// The edge can slant as far as the diagonal of its box. Beyond 45 degrees, it would be scanned from another side.
	near, far := project(inspection.BoxArea(straight.box), straight.direction)
	left, right := project(inspection.BoxArea(straight.box), straight.direction*1i)
	maxSlant := min(math.Atan2(far-near, right-left), 45*degree)
	sideAt := func(slant float64) float64 {
		return sideOfDistance(straight, other, shape{normal: straight.direction * cmplx.Rect(1, slant)})
	}
	return sideAt(0) != 0 && sideAt(-maxSlant) == sideAt(0) && sideAt(maxSlant) == sideAt(0)
}

// isSymmetric reports whether a mirrored good part is still good. If so, the sign of the measured value does not
// matter.
func (g *checker) isSymmetric() bool {
	middle := g.limits.middle()
	return g.limits.isTwoSided() && (middle == 0 || g.measure == angle && middle == 180)
}

// sideOfDistance infers from the user's search boxes whether `other` should lie ahead of the edge `straight` (1) or
// behind it (-1). It returns 0 if the boxes do not tell.
//
// Forward is the normal of the edge as found, which allows for a slanted edge. If the edge runs through other's box,
// the scan direction is used instead.
func sideOfDistance(straight, other feature, found shape) float64 {
	origin := middleOf(straight.box)
	offset := middleOf(other.box) - origin
	nearEnd, farEnd := project(inspection.BoxArea(other.box), found.normal)
	if at := dot(origin, found.normal); at < nearEnd || at > farEnd {
		return signOf(dot(offset, found.normal), 0)
	}
	return signOf(dot(offset, straight.direction), minOffsetPx)
}

// sideOfAngle infers from the search boxes whether the second edge is rotated clockwise (1) or anticlockwise (-1) from
// the first. It returns 0 if the boxes give no answer, for example for a wedge that is scanned from opposite sides.
func sideOfAngle(from, to feature, a, b shape) float64 {
	turn := to.direction / from.direction
	if side := signOf(imag(turn), degree/2); side != 0 || real(turn) < 0 {
		return side
	}
	// The two scan directions are the same, so use the positions of the search boxes instead. If one box lies further
	// along the scan direction, assume that this is because the more slanted edge slopes that way.
	offset := (middleOf(to.box) - middleOf(from.box)) / from.direction
	side := signOf(real(offset), minOffsetPx) * signOf(imag(offset), minOffsetPx)
	slantOfA := math.Abs(imag(a.normal / from.direction))
	slantOfB := math.Abs(imag(b.normal / from.direction))
	return side * signOf(slantOfA-slantOfB, max(slantOfA, slantOfB)/2)
}
