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
var ErrLength = errors.New(inspection.WrongLength)

// faintStep is the smallest difference in grey value that the length check treats as real. It is a fraction of the
// contrast between the part and the background.
const faintStep = 0.3

// endCheck is the state for checking whether a located part is too long or too short. Points are in the coordinates of
// the downscaled template, Locator.ends.template.
type endCheck struct {
	*Locator
	frame  *vision.Raster // frame is the camera image, downscaled by the same factor as the template.
	colour *vision.Raster // colour is the camera image at full resolution, with its original channels.
	// Points are complex numbers, so multiplying rotates them. Template point p is at shift + p*turn in the frame.
	shift, turn  complex128
	gain, offset float64 // A grey value g of the template appears as offset + gain*g in the frame.
	// scatter measures how deformed the part is: 80 % of its edges are within this distance of their expected
	// positions.
	scatter float64
}

// checkOutline returns an error that wraps ErrLength if a rigid part has a wrong end or a protrusion.
func (l *Locator) checkOutline(frame vision.Pyramid, m match) error {
	// The more a part is deformed, the more its outline may vary. A c.scatter of up to rigidScatter pixels is normal
	// for a rigid part. Each pixel beyond that widens the tolerance by `play` pixels.
	const rigidScatter, play = 0.3, 8
	if l.ends.length == 0 {
		return nil
	}
	c := l.newEndCheck(frame, m)
	slack := play * max(c.scatter-rigidScatter, 0)
	if err := c.checkEnds(slack); err != nil {
		return err
	}
	pose := l.pose(m)
	onPart := func(p inspection.Point) bool { return l.fence.zoneAt(pose.ToTemplate(p)) == zonePart }
	// A soft limb swings sideways further than it stretches.
	const swing = 2
	return l.checkProtrusions(frame, pose, onPart, swing*slack*vision.ScaleOf(l.ends.level))
}

// checkEnds returns ErrLength if the part is too long or too short at one end. Such a part can still get a high match
// score, because all its other edges match.
//
// The check expects material just inside each end, and none just outside. To avoid mistaking a wide rail for the part,
// it counts only material that has background on both sides.
func (c *endCheck) checkEnds(slack float64) error {
	for _, e := range c.ends.all {
		e.limit += slack
		var long, short int
		for _, r := range e.rays {
			if c.goesOn(&e, r) {
				long++
			} else if c.stopsShort(&e, r) {
				short++
			}
		}
		at := times(c.inFrame(e.rays[len(e.rays)/2].at), vision.ScaleOf(c.ends.level))
		switch {
		// The part is too long if it continues past its expected end on a third of the scan lines. Do not require more,
		// because a defect may hide some of the excess.
		case 3*long >= len(e.rays):
			return fmt.Errorf("%w, more than 2 %% too long at its end near (%.0f, %.0f): check the part; "+
				"if the machine touches it there, add that place to reference.fixtures", ErrLength, real(at), imag(at))
		// The part is too short if at least two thirds of the rays end early. If fewer do, the end is only chipped, and
		// that is for the inspection tools to find.
		case 3*short >= 2*len(e.rays):
			return fmt.Errorf("%w, more than 2 %% too short at its end near (%.0f, %.0f): check the part; "+
				"if the machine hides it there, add that place to reference.fixtures", ErrLength, real(at), imag(at))
		}
	}
	return nil
}

// newEndCheck prepares to check the length of a located part. It estimates how bright the frame is compared with the
// template. A broken part may be largely missing, so it samples brightness only beside the edges that matched.
func (l *Locator) newEndCheck(frame vision.Pyramid, m match) *endCheck {
	s := &l.ends
	pose := l.pose(m)
	c := &endCheck{
		Locator: l,
		frame:   &frame[s.level],
		colour:  &frame[0],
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
		c.scatter = vision.Quantile(misses, 0.8)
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
	pixel := func(p complex128) inspection.Point {
		p = times(c.inFrame(p), vision.ScaleOf(c.ends.level))
		return inspection.Point{
			X: min(max(real(p), 0), float64(c.colour.W-1)),
			Y: min(max(imag(p), 0), float64(c.colour.H-1)),
		}
	}
	tint := func(p complex128) float64 { return tintBetween(vision.Pyramid{*c.colour}, pixel(p), pixel(e.sides[0])) }
	least := c.colour.Lowered(minTint)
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
	return c.isFixture(pointOf(times(c.inFrame(p), vision.ScaleOf(c.ends.level))), c.colour.Bounds().Max)
}

// onRail reports whether p lies on a conveyor rail. It looks for a straight line of uniform grey through p that crosses
// the whole frame, except where the part covers it. It tries all directions, so it also finds narrow rails and rails at
// an angle to the part.
func (c *endCheck) onRail(p complex128, alike float64) bool {
	const stride = 2
	scale := vision.ScaleOf(c.ends.level)
	grey := c.grey(p)
	return crossesFrame(c.frame, c.inFrame(p), stride, func(q complex128) bool {
		return math.Abs(atPoint(c.frame, q)-grey) <= alike ||
			c.body.near(pointOf(times((q-c.shift)/c.turn, scale)), scale)
	})
}
