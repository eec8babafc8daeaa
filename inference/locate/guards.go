package locate

import (
	"fmt"
	"image"

	"github.com/assay-vision/assay/inspection"
)

// guard is one reason to refuse a frame. The page writes a sentence and a remedy for each code.
type guard[T any] struct {
	code  inspection.ProblemCode
	check func(T) error // check returns nil if it has no objection, or does not apply to the kind of finder.
}

// poseGuards says where a part may lie. A finder applies these guards to each candidate, because they also choose among
// the poses of a symmetric part.
var poseGuards = []guard[candidate]{
	{inspection.GuardFlipped, checkFlipped},
	{inspection.GuardTurned, checkAngle},
	{inspection.GuardShifted, checkShift},
	{inspection.GuardOutsideWindow, checkWindow},
	{inspection.GuardCutOff, checkInView},
}

// identityGuards lists the reasons to doubt that the finder has found the right object. The frame is then not inspected.
var identityGuards = []guard[*sighting]{
	{inspection.GuardScale, checkScale},
	{inspection.GuardFurtherObject, func(s *sighting) error { return s.checkAlone(s.belt) }},
}

// shapeGuards refuses a misshapen part. Their errors wrap ErrLength and the pose stays valid, so that the tools can
// still name the defect.
var shapeGuards = []guard[*sighting]{
	{inspection.GuardTooLong, checkTooLong},
	{inspection.GuardTooShort, checkTooShort},
	{inspection.GuardArea, checkArea},
	{inspection.GuardLength, checkLength},
	{inspection.GuardEndsAlike, checkEndsDiffer},
	{inspection.GuardProtrusion, checkProtrusions},
}

// firstRefusal applies the guards in their order, and returns the first error with its guard's code.
func firstRefusal[T any](guards []guard[T], subject T) error {
	for _, g := range guards {
		if err := g.check(subject); err != nil {
			return inspection.GuardErrorf(g.code, "%w", err)
		}
	}
	return nil
}

// candidate is a pose that a finder considers, in a frame of the given size.
type candidate struct {
	*Locator
	match
	frame image.Point
}

// fault applies poseGuards to a match.
func (l *Locator) fault(m match, frame image.Point) error {
	return firstRefusal(poseGuards, candidate{l, m, frame})
}

func checkFlipped(c candidate) error {
	if c.mirrored {
		return errFlipped
	}
	return nil
}

func checkAngle(c candidate) error {
	if c.beyondAngle(c.match) > 0 {
		return fmt.Errorf(
			"it is turned by %.1f degrees, max_angle_deg is %g: check the part; to allow any angle, "+
				"set reference.max_angle_deg to 180, as teaching with --any-angle does",
			c.pose(c.match).Angle,
			c.spec.MaxAngleDeg,
		)
	}
	return nil
}

func checkShift(c candidate) error {
	if shift := c.shift(c.centre(c.match), c.frame); c.spec.MaxShiftPx > 0 && shift > c.spec.MaxShiftPx {
		return fmt.Errorf("it is shifted by %.1f px, max_shift_px is %g", shift, c.spec.MaxShiftPx)
	}
	return nil
}

func checkWindow(c candidate) error {
	if at := c.centre(c.match); c.beyondWindow(at, c.frame) > 0 {
		return fmt.Errorf("no part matches in the window, only one outside it at (%.0f, %.0f): "+
			"check the part and the trigger, or correct reference.window", at.X, at.Y)
	}
	return nil
}

func checkInView(c candidate) error {
	if !c.whole(c.match, c.frame) {
		return errCutOff
	}
	return nil
}
