package gauge

import (
	"cmp"
	"math"

	"github.com/assay-vision/assay/inspection"
)

// This file finds the points for the two-point sizes of an edge that is not traced. Such a gauge may look at a part that
// is lit from the front, whose edge has no common grey level. Its narrow calipers therefore take a peak of the
// derivative, as the rake does, and the masters' offset holds for them too.

// followReachPx is how far from the fitted shape a narrow caliper looks first.
const followReachPx = 8

// follow returns a copy of e with the points of narrow calipers that lie side by side. The fitted shape stays as it is,
// and so does the reading. A caliper that cannot make out the edge gives no point.
func (f feature) follow(tool *scanner, area inspection.Area, c consensus, e edge) *edge {
	smoothingPx := cmp.Or(f.smoothingPx, defaultSmoothingPx)
	look := f.lookOf(c)
	scans := f.sideBySide(area, c, e.seen, pitchPx)
	e.found = make([]point, 0, len(scans))
	// For speed, only the calipers that have found no edge near the shape read their whole length.
	for _, reach := range [...]float64{max(followReachPx, look.outlierPx) + 3*smoothingPx, longest} {
		var narrow rake
		var whole []scan
		for _, s := range scans {
			part := s
			expected := e.seen.crossing(s)
			part.from = max(s.from+0.5, expected-reach)
			if part.to = min(s.to, expected+reach); part.to > part.from {
				narrow.calipers = append(
					narrow.calipers,
					projection{scan: part, grey: f.project(tool, part, pitchPx, nil)},
				)
				whole = append(whole, s)
			}
		}
		scans = nil
		for i, p := range narrow.smoothed(smoothingPx, f.weakestEdge(tool)).calipers {
			if k, found := f.sameEdge(p.peaks, e.seen.crossing(p.scan)-p.from, look); found {
				e.found = append(e.found, p.at(p.from+k.offset))
			} else if look.isEven {
				scans = append(scans, whole[i])
			}
		}
	}
	e.points = tool.rectify(e.found)
	return &e
}

// edgeLook is what the rake has learned about an edge, and what tells a narrow caliper whether it sees the same edge.
type edgeLook struct {
	outlierPx float64
	contrast  float64 // contrast is the median of the agreeing calipers.
	// isEven is true if the edge has about that contrast all along, as against a backlight. Where an uneven edge fades in
	// a shadow or a reflection, the nearest peak belongs to something else, such as a groove.
	isEven bool
}

func (f feature) lookOf(c consensus) edgeLook {
	picks := candidate{picks: c.agreeing}
	look := edgeLook{
		outlierPx: cmp.Or(f.outlierPx, f.usualOutlierPx(c.rake)),
		contrast:  picks.quantile(0.5, contrastOf),
	}
	look.isEven = look.matches(picks.quantile(0.1, contrastOf)) && look.matches(picks.quantile(0.9, contrastOf))
	return look
}

func (l edgeLook) matches(contrast float64) bool {
	const share = 0.25
	return math.Abs(contrast-l.contrast) <= share*l.contrast
}

// sameEdge returns the peak that is nearest to the expected offset, and whether it belongs to the edge. A peak that would
// not agree with the rake counts only on an even edge, and only if it is close or no other edge lies between.
func (f feature) sameEdge(peaks []peak, expected float64, look edgeLook) (nearest peak, found bool) {
	distance, toOther := math.Inf(1), math.Inf(1)
	for _, k := range peaks {
		switch d := math.Abs(k.offset - expected); {
		case k.contrast < max(f.threshold(), look.contrast/2):
		case !f.hasPolarityOf(k):
			toOther = min(toOther, d)
		case d < distance:
			nearest, distance = k, d
		}
	}
	return nearest, distance <= look.outlierPx || look.isEven && distance < max(toOther, followReachPx)
}
