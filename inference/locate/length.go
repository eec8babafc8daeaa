package locate

import (
	"errors"
	"fmt"
	"math"
	"math/cmplx"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// ErrLength means that a part was located, but has a wrong length or shape, and so must not pass. The pose
// returned with this error is valid, so inspection can continue and identify the defect, such as a broken leg.
var ErrLength = errors.New("the part has a wrong length")

// faintStep is the smallest difference in grey value that the guards treat as real. It is a fraction of the
// contrast between the part and the background.
const faintStep = 0.3

// endCheck is the state for checking whether a located part is too long or too short. Points are in the coordinates of
// the downscaled template, Locator.ends.template.
type endCheck struct {
	*Locator
	frame  *vision.Raster // frame is the camera image, downscaled by the same factor as the template.
	levels vision.Pyramid
	// Points are complex numbers, so multiplying rotates them. Template point p is at shift + p*turn in the frame.
	shift, turn  complex128
	gain, offset float64 // A grey value g of the template appears as offset + gain*g in the frame.
	// slack widens the tolerance for the ends of a deformed part, in pixels.
	slack float64
}

// checkTooLong refuses a part that continues past an end on a third of the scan lines. It does not require more,
// because a defect may hide some of the excess. To avoid mistaking a wide rail for the part, it counts only material
// that has background on both sides.
func checkTooLong(s *sighting) error {
	if at, found := s.faultyEnd(1, s.endCheck.goesOn); found {
		return fmt.Errorf("%w, more than 2 %% too long at its end near (%.0f, %.0f): check the part; "+
			"if the machine touches it there, add that place to reference.fixtures", ErrLength, at.X, at.Y)
	}
	return nil
}

// checkTooShort refuses a part if two thirds of the scan lines at an end stop early. If fewer do, the end is only
// chipped, and that is for the inspection tools to find.
func checkTooShort(s *sighting) error {
	c := s.endCheck
	if at, found := s.faultyEnd(2, func(e *end, r ray) bool { return c.stopsShort(e, r) && !c.goesOn(e, r) }); found {
		return fmt.Errorf("%w, more than 2 %% too short at its end near (%.0f, %.0f): check the part; "+
			"if the machine hides it there, add that place to reference.fixtures", ErrLength, at.X, at.Y)
	}
	return nil
}

// faultyEnd returns the position in the frame of the first end at which so many thirds of the scan lines are faulty.
func (s *sighting) faultyEnd(thirds int, isFaulty func(*end, ray) bool) (at inspection.Point, found bool) {
	for _, e := range s.ends.all {
		e.limit += s.endCheck.slack
		faulty := countFunc(e.rays, func(r ray) bool { return isFaulty(&e, r) })
		if 3*faulty >= thirds*len(e.rays) {
			return s.pose.ToFrame(pointOf(times(e.rays[len(e.rays)/2].at, vision.ScaleOf(s.ends.level)))), true
		}
	}
	return at, false
}

// newEndCheck prepares to check the length of a located part. It estimates how bright the frame is compared with the
// template. A broken part may be largely missing, so it samples brightness only beside the edges that matched.
func (l *Locator) newEndCheck(frame vision.Pyramid, m match) *endCheck {
	s := &l.ends
	pose := l.pose(m)
	c := &endCheck{
		Locator: l,
		frame:   &frame[s.level],
		levels:  frame,
		shift:   times(complex(pose.X, pose.Y), 1/vision.ScaleOf(s.level)),
		turn:    cmplx.Rect(1, m.angle),
	}
	c.gain, _ = l.contrastOf(frame, []match{m}, 0)
	place := l.place(m, s.level)
	inwards := math.Copysign(reach, s.typical-s.ground)
	var offsets, misses []float64
	for _, e := range l.gauge.patterns[0].edges[s.level] {
		if miss, found := probe(c.frame, place.apply(e)); found {
			normal := complex(e.nx, e.ny)
			p := complex(e.x, e.y) + times(normal, inwards)
			offsets = append(offsets, c.grey(p+times(normal, miss))-c.gain*atPoint(&s.template, p))
			misses = append(misses, math.Abs(miss))
		}
	}
	if misses != nil {
		c.offset = vision.Quantile(offsets, 0.5)
		// The more a part is deformed, the more its outline may vary. Most edges of a rigid part lie within
		// rigidScatter pixels of their place. Each pixel beyond that widens the tolerance by `play` pixels.
		const rigidScatter, play = 0.3, 8
		c.slack = play * max(vision.Quantile(misses, 0.8)-rigidScatter, 0)
	}
	return c
}

func (c *endCheck) inFrame(p complex128) complex128 { return c.shift + p*c.turn }

// grey returns the frame's grey value at p, which is given in template coordinates.
func (c *endCheck) grey(p complex128) float64 { return atPoint(c.frame, c.inFrame(p)) }

// lit predicts how a grey value from the template would appear under the frame's lighting.
func (c *endCheck) lit(grey float64) float64 { return c.offset + c.gain*grey }

// faint returns the smallest difference in grey value that is significant on scan line r. It is proportional to the
// part's contrast there.
func (c *endCheck) faint(r ray) float64 { return faintStep * c.gain * math.Abs(r.grey-c.ends.ground) }

// beside samples the background on both sides of the part, near end e, and returns the two grey values. p sets how far
// along the part the samples are taken.
func (c *endCheck) beside(e *end, p complex128) [2]float64 {
	along := times(e.way, real((p-e.sides[0])*cmplx.Conj(e.way)))
	return [2]float64{c.grey(e.sides[0] + along), c.grey(e.sides[1] + along)}
}

// goesOn reports whether the part is too long along ray r: its material continues unbroken for e.limit pixels past the
// expected end.
func (c *endCheck) goesOn(e *end, r ray) bool {
	own := c.lit(r.grey)
	usual := c.lit(c.ends.ground)
	standsOut := func(grey, ground, share float64) bool {
		return math.Abs(own-ground) > c.faint(r) && (grey-ground)/(own-ground) > share
	}
	var samples, solid int
	for t := e.limit; t > 0; t-- {
		p := r.at + times(e.way, t)
		grey := c.grey(p)
		if !standsOut(grey, usual, faintStep) {
			return false
		}
		samples++
		sides := c.beside(e, p)
		isSolidOn := func(ground float64) bool { return standsOut(grey, ground, 0.4) && !mayBeShadow(grey, ground, own) }
		if isSolidOn(sides[0]) && isSolidOn(sides[1]) && !c.lacksTint(e, r, p) {
			solid++
		}
	}
	beyond := r.at + times(e.way, e.limit)
	return 3*solid >= 2*samples && !c.onFixture(beyond) && !c.onRail(beyond, c.faint(r))
}

// lacksTint reports whether the point p has the background's hue rather than the part's. This tells a shadow from the
// part even if both have the same grey level. It is always false if the part and the background have similar hues.
func (c *endCheck) lacksTint(e *end, r ray, p complex128) bool {
	pixel := func(p complex128) vision.Colour {
		return c.levels.ColourAt(0, pointOf(times(c.inFrame(p), vision.ScaleOf(c.ends.level))))
	}
	tint := func(p complex128) float64 { return pixel(p).Tint(pixel(e.sides[0])) }
	least := c.frame.Lowered(minTint)
	return tint(r.at-times(e.way, e.limit)) > 2*least && tint(p) < least
}

// stopsShort reports whether the part is too short along the ray r, that is, whether the e.limit pixels before its
// expected end show only background. Where the background looks like the part, such as on a rail of the same grey, it
// checks pixels further from the end instead.
func (c *endCheck) stopsShort(e *end, r ray) bool {
	own := c.lit(r.grey)
	texture := 0.0
	for _, side := range e.sides {
		for t := -e.limit; t < e.limit; t++ {
			texture = max(texture, math.Abs(c.grey(side+times(e.way, t))-c.grey(side)))
		}
	}
	alike := min(max(c.faint(r), texture), 2*c.faint(r))
	for back := math.Mod(e.limit, 1); back <= max(e.limit, r.depth); back++ {
		p := r.at - times(e.way, back)
		sides := c.beside(e, p)
		grounds := slices.DeleteFunc(sides[:], func(g float64) bool { return math.Abs(own-g) < alike+c.faint(r)/2 })
		if len(grounds) == 0 || c.onFixture(p) {
			continue
		}
		isNearTip := real((e.sides[0]-p)*cmplx.Conj(e.way)) <= e.limit
		// A thin tip that is bent would miss the scan line and seem too short, so also look on either side of the line.
		for _, aside := range [...]float64{0, 0.5, -0.5, 1, -1} {
			grey := c.grey(p + times(e.way*1i, aside*e.limit))
			isGround := func(g float64) bool { return math.Abs(grey-g) < alike }
			isPart := aside == 0 || isNearTip && math.Abs(grey-own) < alike
			if isPart && !slices.ContainsFunc(grounds, isGround) && !isGround(c.lit(c.ends.ground)) {
				return false
			}
		}
		if back > e.limit-0.5 {
			return true
		}
	}
	return false
}

// onFixture reports whether p lies on a fixed piece of machinery.
func (c *endCheck) onFixture(p complex128) bool {
	return c.isFixture(pointOf(times(c.inFrame(p), vision.ScaleOf(c.ends.level))), c.levels[0].Bounds().Max)
}

// onRail reports whether p lies on a conveyor rail. It looks for a straight line of uniform grey through p that crosses
// the whole frame, except where the part covers it. It tries all directions, so it also finds narrow rails and rails at
// an angle to the part.
func (c *endCheck) onRail(p complex128, alike float64) bool {
	const stride = 2
	scale := vision.ScaleOf(c.ends.level)
	grey := c.grey(p)
	return vision.OnRail(c.frame.Bounds(), c.inFrame(p), stride, func(q complex128) bool {
		return math.Abs(atPoint(c.frame, q)-grey) <= alike ||
			c.body.near(pointOf(times((q-c.shift)/c.turn, scale)), scale)
	})
}
