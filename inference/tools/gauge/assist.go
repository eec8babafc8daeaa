package gauge

import (
	"errors"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// This file proposes the limits of a gauge that looks for burrs and chips. Such a gauge is meant for a sharp, backlit
// edge, so it gets tighter limits than other gauges.

var _ inspection.Assistant = (*checker)(nil)

// These constants determine the tolerances that Propose suggests. The user is expected to replace the suggestions with
// values from the part's technical drawing.
const (
	proposedTolerancePx = 1
	// proposedToleranceShare is the suggested tolerance as a fraction of the measured size. The tolerance is never less
	// than proposedTolerancePx.
	proposedToleranceShare = 0.001
	proposedToleranceDeg   = 0.5
	proposedBurrPx         = 3
	// proposedBurrFactor is the suggested limit for burrs, as a multiple of the good part's largest edge deviation. The
	// limit is never less than proposedBurrPx.
	proposedBurrFactor = 1.5
	// maxFormError is the largest deviation from a circle or straight line for which gauge limits are still proposed.
	// It is a fraction of the diameter or width. A hexagon, at 0.05, is too far from a circle.
	maxFormError = 0.04
)

// proposedUnit returns millimetres if a scale is known, and pixels otherwise. It keeps the current unit if the recipe
// lists masters, because their sizes are given in that unit.
func (g *checker) proposedUnit(good inspection.GoodPart) (string, error) {
	lens, err := good.Calibration(g.opticsOf(good))
	switch {
	case err != nil || len(g.masters)+len(g.unmeasured) > 0:
		return g.unit, err
	case lens != nil || good.PxPerMM > 0:
		return "mm", nil
	}
	return "px", nil
}

// objection returns an error if a measurement is too unreliable to derive limits from.
func (g *checker) objection(m measurement) error {
	hasForm := g.measure == diameter || g.measure == width
	switch {
	case m.refusal != nil:
		return m.refusal
	case m.missing != "":
		return errNoEdge
	case g.maxDeviation == 0:
	case slices.ContainsFunc(m.fitted, func(e *edge) bool { return len(e.gaps) > 0 }):
		return errors.New("the edge has a gap: draw the region where the whole edge is clear, or improve the light")
	case hasForm && m.deviation > max(maxFormError*m.reading, proposedBurrPx):
		return errors.New("the edge is far from round or straight: draw the region around one feature")
	}
	return nil
}

// proposedDeviationPx returns the max_deviation that suits a good part.
func (m *measurement) proposedDeviationPx() float64 {
	return max(proposedBurrPx, proposedBurrFactor*m.deviation)
}

// proposeInspection adds the keys that inspect the edges to p. It returns the tolerance that suits the good part, in
// pixels or degrees.
func (g *checker) proposeInspection(p inspection.Proposal, m *measurement, scale, offset float64) (float64, error) {
	p["edges"] = max(g.countEdges(m, contrastReserve), 1)
	p["max_deviation"] = roundUp(scale * m.proposedDeviationPx())
	if g.isAngle() {
		return proposedToleranceDeg, nil
	}
	sizes, err := g.proposeLocalSizes(p, m, scale, offset)
	spread := proposedBurrFactor * sizes.spreadAround(m.reading)
	least := float64(proposedTolerancePx)
	if g.features[0].isContour { // Focus and noise move the extreme points of an edge more than its fitted line.
		least *= 2
	}
	return max(least, proposedToleranceShare*m.reading, spread), err
}

func (g *checker) proposeLimits(p inspection.Proposal, nominal, tolerance float64) {
	p["unit"] = g.unit
	p["nominal"] = *inspection.Rounded(nominal, 1-int(math.Floor(math.Log10(tolerance))))
	p["tolerance"] = tolerance
	p["min"] = nil
	p["max"] = nil
}

// proposeLocalSizes adds the key `two_point_px` or `thread` to p, where one of them applies. It returns the good part's
// local sizes, for which the tolerance must leave room.
func (g *checker) proposeLocalSizes(p inspection.Proposal, m *measurement, scale, offset float64) (track, error) {
	if g.measure == largestWidth {
		thread, crests, err := proposeThread(m, scale, offset)
		switch {
		case err == nil:
			p["thread"] = thread
		case g.thread != nil:
			return track{}, err
		case errors.Is(err, errNoThread):
			p["thread"] = none
		}
		return crests, nil
	}
	if !g.judgesTwoPoint() {
		return track{}, nil
	}
	sizes := g.features[0].twoPointSizes(m.first, m.second)
	window := sizes.defaultWindow()
	if window == 0 {
		p["two_point_px"] = nil
		return track{}, nil
	}
	p["two_point_px"] = window
	return sizes.medianFiltered(window)
}

// sideNameOf returns the value of the key `side` that makes a reading positive, if it was taken with g.side = 1.
func (g *checker) sideNameOf(reading float64) string {
	names := [2]string{"ahead", "behind"}
	if g.measure == angle {
		names = [2]string{"clockwise", "anticlockwise"}
	}
	if reading < 0 {
		return names[1]
	}
	return names[0]
}

// roundUp rounds a positive limit up to one significant digit.
func roundUp(x float64) float64 {
	x = max(x, shortest)
	decimals := -int(math.Floor(math.Log10(x)))
	return *inspection.Rounded(math.Ceil(x*math.Pow10(decimals))/math.Pow10(decimals), decimals)
}
