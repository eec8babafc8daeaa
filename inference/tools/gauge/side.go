package gauge

import (
	"cmp"
	"math"
	"math/cmplx"

	"github.com/assay-vision/assay/inspection"
)

// minOffsetPx is how far the middles of two boxes must lie apart to show a side. Less is a slip of the hand.
const minOffsetPx = 2

func middleOf(b inspection.Box) point { return complex(b.X1+b.X2, b.Y1+b.Y2) / 2 }

// signOf returns 1 or -1, or 0 if the size of x is below a threshold.
func signOf(x, threshold float64) float64 {
	if math.Abs(x) < threshold {
		return 0
	}
	return math.Copysign(1, x)
}

// signed returns a distance from an edge in px, or an angle in degrees. The value is positive on the good part's side,
// and negative for the mirror image. If neither the key `side` nor the boxes give that side, the value has no sign.
func (c *checker) signed(a, b shape) (value float64, hasSign bool) {
	from := c.features[0]
	to := c.features[1]
	var side float64
	switch {
	case c.measure == angle:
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
	if side = cmp.Or(c.side, side); side == 0 {
		return math.Abs(value), false
	}
	value *= side
	if c.measure == angle && c.nominal+c.tolerance >= 180 && value < c.nominal-180 {
		value += 360 // a straight edge may bend either way, so -179.9 degrees are 180.1
	}
	return value, true
}

var _ inspection.RiskReporter = (*checker)(nil)

// Risk implements inspection.RiskReporter, for a distance or an angle whose good side the recipe does not give.
func (c *checker) Risk() string {
	if c.measure != distance && c.measure != angle || c.side != 0 || c.isSymmetric() {
		return ""
	}
	var drawn [2]shape
	for i, f := range c.features {
		if f.arcDeg == 0 { // the second edge is slanted, because sideOfAngle needs a bend
			drawn[i].normal = f.direction * cmplx.Rect(1, float64(i)*degree)
		}
	}
	if drawn[0].isCircle() && drawn[1].isCircle() {
		return ""
	}
	if _, hasSign := c.signed(drawn[0], drawn[1]); hasSign {
		return ""
	}
	return "the boxes do not show the good part's side, so its mirror image would pass: " +
		"set side so that a good part has a positive value"
}

// isSymmetric reports whether the mirror image of a good part is good too, so that the sign decides nothing.
func (c *checker) isSymmetric() bool { return c.nominal == 0 || c.measure == angle && c.nominal == 180 }

// sideOfDistance returns 1 if the other feature's box lies ahead of the edge's box, -1 if it lies behind, and 0 if the
// boxes are level. A box that is wholly on one side decides first, because the edge may be slanted to its scans.
func sideOfDistance(straight, other feature, found shape) float64 {
	origin := middleOf(straight.box)
	offset := middleOf(other.box) - origin
	nearEnd, farEnd := project(inspection.BoxArea(other.box), found.normal)
	if at := dot(origin, found.normal); at < nearEnd || at > farEnd {
		return signOf(dot(offset, found.normal), 0)
	}
	return signOf(dot(offset, straight.direction), minOffsetPx)
}

// sideOfAngle returns 1 if the boxes show that the second edge is turned clockwise from the first, -1 if anticlockwise,
// and 0 if they do not show it, as with the two sides of a wedge that are scanned from left and right.
func sideOfAngle(from, to feature, a, b shape) float64 {
	turn := to.direction / from.direction
	if side := signOf(imag(turn), degree/2); side != 0 || real(turn) < 0 {
		return side
	}
	// Both legs of a bend are scanned in one direction. The slanted leg leads towards its own box.
	offset := (middleOf(to.box) - middleOf(from.box)) / from.direction
	side := signOf(real(offset), minOffsetPx) * signOf(imag(offset), minOffsetPx)
	slantOfA := math.Abs(imag(a.normal / from.direction))
	slantOfB := math.Abs(imag(b.normal / from.direction))
	return side * signOf(slantOfA-slantOfB, max(slantOfA, slantOfB)/2)
}
