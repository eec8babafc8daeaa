package locate

import (
	"errors"
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// minLead is how much higher one match must score than another to count as clearly better.
const minLead = 0.05

var (
	errAmbiguous = errors.New("it fits in two poses")
	errFlipped   = errors.New("it lies flipped, or is the mirror image of the template")
	errCutOff    = inspection.GuardErrorf(inspection.GuardCutOff,
		"it lies partly outside the frame: check the trigger and the guides")
)

// choose picks the match that gives the part's position and angle. The matches must be sorted by score. It returns an
// error if no match is acceptable or the choice is ambiguous.
//
// Mirrored matches, and matches outside the recipe's limits, are never picked. For example, a square part matches at
// four angles, but a limit of 30 degrees leaves only one. If such a match clearly beats all allowed matches, the part
// is misplaced, and choose returns an error.
func (l *Locator) choose(matches []match, frame image.Point) (match, error) {
	top := 0.0
	if len(matches) > 0 {
		top = matches[0].score
	}
	matches = slices.DeleteFunc(slices.Clone(matches), func(m match) bool {
		return m.score < l.spec.MinScore-minLead
	})
	if top < l.spec.MinScore || len(matches) == 0 {
		return match{}, inspection.GuardErrorf(inspection.GuardAbsent,
			"nothing matches template %q (best score %.2f, min_score is %g): "+
				"check that the part is there, whole and lit", l.key, top, l.spec.MinScore)
	}
	i := slices.IndexFunc(matches, func(m match) bool {
		return m.score >= l.spec.MinScore && l.fault(m, frame) == nil
	})
	if i < 0 {
		return match{}, l.likeliestFault(matches, frame)
	}
	best := matches[i]
	chosen := best
	for _, m := range slices.Delete(matches, i, i+1) {
		if err := l.objection(best, m, frame); err != nil {
			return match{}, err
		}
		asGood := l.equivalent(best, m) && m.score > best.score-minLead
		if asGood && l.fault(m, frame) == nil && turnBetween(m.angle, 0) < turnBetween(chosen.angle, 0) {
			chosen = m
		}
	}
	return chosen, nil
}

// likeliestFault explains why no match is acceptable. It reports a flipped part only if the mirrored match scores
// clearly better than the others.
func (l *Locator) likeliestFault(matches []match, frame image.Point) error {
	for _, m := range matches {
		if err := l.fault(m, frame); err != nil && !m.mirrored && m.score > matches[0].score-minLead {
			return err
		}
	}
	return l.fault(matches[0], frame)
}

// objection returns an error if the match `other` casts doubt on the match `best`. For example, `other` may be a second
// part, or the same part at another angle with a similar score.
func (l *Locator) objection(best, other match, frame image.Point) error {
	switch {
	case !l.samePart(best, other):
		if other.score >= l.spec.MinScore && l.beyondWindow(l.centre(other), frame) <= 0 && l.whole(other, frame) {
			a := l.centre(best)
			b := l.centre(other)
			return inspection.GuardErrorf(inspection.GuardTwoParts,
				"%w, as two parts would: at (%.0f, %.0f) and at (%.0f, %.0f)",
				errAmbiguous, a.X, a.Y, b.X, b.Y)
		}
	case l.excess(other, frame) > 0:
		if other.score > best.score+minLead {
			return l.fault(other, frame)
		}
	case other.score <= best.score-minLead:
	case !l.whole(other, frame):
		return errCutOff
	case !l.equivalent(best, other):
		return inspection.GuardErrorf(inspection.GuardAmbiguous,
			"%w, %.0f degrees and %.0f px apart, with scores %.2f and %.2f", errAmbiguous,
			turnBetween(best.angle, other.angle)*180/math.Pi, distance(l.centre(best), l.centre(other)),
			best.score, other.score)
	}
	return nil
}

// excess returns how far a match exceeds the recipe's limits on position and angle, in pixels. The result is 0 within
// the limits, and infinite for a mirrored match.
func (l *Locator) excess(m match, frame image.Point) float64 {
	if m.mirrored {
		return math.Inf(1)
	}
	return max(l.beyondAngle(m)*l.radius, l.beyondWindow(l.centre(m), frame))
}

func (l *Locator) beyondAngle(m match) float64 {
	if l.spec.MaxAngleDeg >= 180 {
		return 0
	}
	return turnBetween(m.angle, 0) - l.spec.MaxAngleDeg*math.Pi/180
}

// beyondWindow returns roughly how many pixels p lies outside the area allowed for a part's centre, or 0 if p is
// inside. The recipe defines that area with `window` and `max_shift_px`.
func (l *Locator) beyondWindow(p inspection.Point, frame image.Point) (by float64) {
	if len(l.window) > 0 && !anyContains(l.window, p) {
		by = max(beyond(boundsOf(l.window), p), 1)
	}
	if l.spec.MaxShiftPx > 0 {
		by = max(by, l.shift(p, frame)-l.spec.MaxShiftPx)
	}
	return by
}

// shift returns the distance in pixels between a part's centre and its nominal position. The nominal position assumes
// that the template is centred in the frame.
func (l *Locator) shift(centre inspection.Point, frame image.Point) float64 {
	home := centreOf(l.part)
	home.X += float64(frame.X-l.bounds.Dx()) / 2
	home.Y += float64(frame.Y-l.bounds.Dy()) / 2
	return distance(centre, home)
}

// toFrame maps a point from the template to the frame. It also handles mirrored matches.
func (l *Locator) toFrame(m match, p inspection.Point) inspection.Point {
	return new(l.place(m, 0)).point(p)
}

// centre returns the part's centre in the frame.
func (l *Locator) centre(m match) inspection.Point { return l.toFrame(m, centreOf(l.part)) }

// whole reports whether the whole inspected area of the part (its mask) lies within the frame.
func (l *Locator) whole(m match, frame image.Point) bool {
	if l.blob != nil { // Only the silhouette must be in view, which findSilhouette checks.
		return true
	}
	place := l.place(m, 0)
	return !slices.ContainsFunc(l.mask, func(a inspection.Area) bool { return !inFrame(a, place.point, frame) })
}

// samePart reports whether two matches overlap too much to be separate parts. The test is whether the centre of b lies
// within the bounding box of a.
func (l *Locator) samePart(a, b match) bool {
	from := l.centre(a)
	to := l.centre(b)
	apart := inspection.Pose{X: from.X, Y: from.Y, Angle: a.angle * 180 / math.Pi}.ToTemplate(to)
	return math.Abs(apart.X) < l.part.W()/2 && math.Abs(apart.Y) < l.part.H()/2
}

// equivalent reports whether the part's declared symmetry makes two matches interchangeable. For example, with a
// symmetry of 4, matches that differ by 90 degrees are equivalent.
func (l *Locator) equivalent(a, b match) bool {
	if l.spec.Symmetry < 2 || a.mirrored != b.mirrored || !l.samePart(a, b) {
		return false
	}
	pitch := 2 * math.Pi / float64(l.spec.Symmetry)
	// slack is the tolerance for the angle. It must be large enough for the error that comes from matching on a
	// downscaled image.
	slack := max(pitch/10, samePose*vision.ScaleOf(l.decisive)/l.radius)
	turn := turnBetween(a.angle, b.angle)
	return turn > pitch-slack && math.Abs(math.Remainder(turn, pitch)) < slack
}
