package gauge

import (
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// This file traces an edge that the rake has found, for max_deviation, two-point sizes and threads. Narrow calipers lie
// side by side along the fitted shape, and each finds where its profile crosses the grey level of the edge.
//
// They use that level instead of a peak of the derivative, because a caliper that runs along the flank of a burr or a
// thread sees a long ramp without a clear peak. A faint mark, such as lint, never reaches the level. See ADR 0140.

// trace replaces the points of e by those of the narrow calipers, fits the shape again, and records where the calipers
// find no edge. It returns false if hardly any of them finds the edge.
func (f feature) trace(tool *scanner, area inspection.Area, c consensus, e *edge) bool {
	lines := pitchPx
	if f.isContour { // A wider caliper would cut off the crests of a thread.
		lines = 1
	}
	scans := f.sideBySide(area, c, e.seen, lines)
	clearest := c.clearest()
	levels := edgeLevels(clearest)
	e.found = make([]point, 0, len(scans))
	var grey []float64
	nearest := 0 // nearest is the index of the entry of clearest that lies nearest to the scan.
	for _, s := range scans {
		expected := e.seen.crossing(s)
		at := s.at(expected)
		for nearest+1 < len(levels) && length(clearest[nearest+1].found-at) < length(clearest[nearest].found-at) {
			nearest++
		}
		// For speed, read further from the fitted shape only while no edge has been found.
		offset := math.Inf(1)
		for _, reach := range [...]float64{3, 16, longest} {
			part := s
			part.from = max(s.from+0.5, expected-reach)
			part.to = min(s.to, expected+reach)
			if math.IsInf(offset, 1) && part.to > part.from {
				grey = f.project(tool, part, lines, grey)
				offset = nearestCrossing(grey, levels[nearest], clearest[nearest].rises, expected-part.from)
			}
		}
		if math.IsInf(offset, 1) {
			e.gaps = append(e.gaps, at)
		} else {
			e.found = append(e.found, s.at(expected+offset))
		}
	}
	if len(e.found) < fewestCalipers {
		return false
	}
	last := scans[len(scans)-1]
	e.ends = [2]point{scans[0].at(e.seen.crossing(scans[0])), last.at(e.seen.crossing(last))}
	e.points = tool.rectify(e.found)
	f.fitShape(e)
	return true
}

// sideBySide returns the middle lines of calipers that are widthPx wide, and together cover an edge of the given shape.
func (f feature) sideBySide(area inspection.Area, c consensus, seen shape, widthPx int) []scan {
	extent := c.spanPx
	if seen.isCircle() {
		extent = seen.radius * f.arcDeg * degree
	}
	return f.scans(area, seen, max(int(math.Ceil(extent/float64(widthPx))), 2*fewestCalipers))
}

// clearest returns the agreeing calipers that have at least half of the edge's full contrast. The others may lie under
// a wide burr, where the part's own edge shows only as a faint step.
func (c consensus) clearest() []edgePoint {
	full := candidate{picks: c.agreeing}.quantile(0.9, contrastOf)
	return slices.DeleteFunc(slices.Clone(c.agreeing), func(v edgePoint) bool { return v.contrast < full/2 })
}

// edgeLevels returns the grey level of the edge at each caliper, which is halfway between the edge's dark and bright
// sides. It is a running median over at least five calipers, so that the level follows uneven light and soft shadows,
// but not a small burr.
func edgeLevels(picks []edgePoint) []float64 {
	own := make([]float64, len(picks))
	for i, v := range picks {
		reach := 2.5 * v.by.smoothingPx
		around := v.by.grey[max(int(math.Round(v.offset-reach)), 0):min(int(v.offset+reach+1.5), len(v.by.grey))]
		own[i] = (slices.Min(around) + slices.Max(around)) / 2
	}
	half := max(len(own)/8, 2)
	levels := make([]float64, len(own))
	var window []float64
	for i := range levels {
		window = append(window[:0], own[max(i-half, 0):min(i+half+1, len(own))]...)
		levels[i] = vision.Linear.QuantileInPlace(window, 0.5)
	}
	return levels
}

// nearestCrossing returns how far from the index `expected` a profile rises, or falls, through a grey level. It takes
// the nearest such place, and returns +Inf if there is none.
func nearestCrossing(grey []float64, level float64, rises bool, expected float64) float64 {
	nearest := math.Inf(1)
	for i := range len(grey) - 1 {
		if (grey[i] < level) != rises || (grey[i+1] < level) == rises {
			continue
		}
		if offset := float64(i) + (level-grey[i])/(grey[i+1]-grey[i]) - expected; math.Abs(offset) < math.Abs(nearest) {
			nearest = offset
		}
	}
	return nearest
}
