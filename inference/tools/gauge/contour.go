package gauge

import (
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
)

// contours finds irregular edges, such as the side of a screw thread, to which no line or circle can be fitted. It
// builds the first edge from the first brightness step on every scan line, the second edge from the second step, and so
// on.
func (f feature) contours(c *scanner, lines []line) ([]edge, error) {
	if len(lines) < coarseScans/2 {
		return nil, refusef(causeRegionTooSmall,
			"too few scan lines cross the whole region: draw it longer, and along the part")
	}
	counts := make([]float64, len(lines))
	withEdge := 0
	for i, l := range lines {
		counts[i] = float64(len(l.entries))
		withEdge += min(len(l.entries), 1)
	}
	edges := make([]edge, int(vision.Binned.QuantileInPlace(counts, 1-minFitting)))
	if len(edges) == 0 {
		return nil, errFewEdges(withEdge, len(lines))
	}
	if len(edges) > 1 && f.choice == "" {
		return nil, errSeveralEdges
	}
	if len(edges) == 1 {
		rest := make([][]step, len(lines))
		for i, l := range lines {
			rest[i] = slices.DeleteFunc(slices.Clone(l.entries), func(s step) bool { return s == l.steepest })
		}
		if err := f.checkRest(lines, rest, 1); err != nil {
			return nil, err
		}
	}
	for rank := range edges {
		var seen []sighting
		for i, l := range lines {
			if len(l.entries) == len(edges) {
				seen = append(seen, sighting{&lines[i], l.entries[rank]})
			}
		}
		along := newCourse(shape{normal: f.direction}, seen)
		hits := make([]hit, len(lines))
		previous := seen[0].step.at
		for i, l := range lines {
			if len(l.entries) == len(edges) && l.steepest.contrast() >= rivalShare*along.contrast {
				hits[i] = c.hit(l.scan, l.entries, rank, previous)
			} else {
				hits[i] = c.follow(l, previous, along)
			}
			previous = hits[i].position
		}
		var err error
		if edges[rank], err = f.edgeOf(c, hits, along); err != nil {
			return nil, err
		}
	}
	return edges, nil
}

// follow finds the part's edge on a scan line where dust, a hole or a burr makes it ambiguous. It picks the brightness
// step nearest to `previous`, the edge's position on the previous scan line.
func (c *scanner) follow(l line, previous float64, along course) hit {
	faint := faintShare * along.contrast
	if index := nearest(l.entries, previous, faint); index >= 0 {
		return c.hit(l.scan, l.entries, index, previous)
	}
	// A scan line that crosses the object's edge at a shallow angle has only small brightness steps, which l.entries
	// omits as texture. If the line's total change in brightness shows that it did enter the object, search all its
	// steps.
	steps := l.entries
	if l.swing() >= rivalShare*along.contrast {
		steps = l.steps
	}
	return c.hit(l.scan, steps, nearest(steps, previous, c.minContrast), previous)
}

// swing returns the overall contrast along a scan line. It is the difference between the highest and lowest grey levels
// in l.steps.
func (l line) swing() float64 {
	low := math.Inf(1)
	high := math.Inf(-1)
	for _, s := range l.steps {
		low = min(low, s.before, s.after)
		high = max(high, s.before, s.after)
	}
	return high - low
}

// envelope measures two parallel edges as a mechanical caliper would, with jaws that touch the outermost or innermost
// points. The jaws may tilt slightly to settle on the points.
//
// It returns the distance and the two contact points. The contact points need not face each other. On a screw thread,
// for example, each crest lies opposite a groove.
func envelope(a, b *edge, outermost bool) (distance float64, contacts []point) {
	const (
		maxTilt = 3 * degree
		rounds  = 30
	)
	sign := -1.0
	if outermost {
		sign = 1
	}
	across := scaled(a.normal, sign*math.Copysign(1, a.depth(b.centre)))
	span := func(tilt float64) float64 {
		axis := across * complex(1, tilt)
		first := furthest(a.points, -axis)
		second := furthest(b.points, axis)
		contacts = append(contacts[:0], a.found[first], b.found[second])
		return dot(b.points[second]-a.points[first], axis)
	}
	low := -maxTilt
	high := maxTilt
	for range rounds { // Find the tilt with the smallest span. Ternary search works because span is convex.
		left := mix(low, high, 1.0/3)
		right := mix(low, high, 2.0/3)
		if span(left) < span(right) {
			high = right
		} else {
			low = left
		}
	}
	// Do not tilt the caliper's jaws unless that narrows the span noticeably. When the jaws touch just two opposite
	// points, all tilts give the same span. The search then ends at an arbitrary tilt, which would understate the
	// distance.
	const settledPx = 0.1
	if span(0)-span(low) < settledPx {
		low = 0
	}
	distance = sign * span(low) / math.Hypot(1, low)
	return distance, contacts
}

// furthest returns the index of the point that lies furthest in a direction.
func furthest(points []point, direction point) (index int) {
	for i, p := range points {
		if dot(p-points[index], direction) > 0 {
			index = i
		}
	}
	return index
}

// alignToAxis takes the opposite edges a and b of a lathe-turned part, and makes both parallel to the part's axis. The
// axis is the line fitted midway between them.
func alignToAxis(a, b *edge) {
	opposite := slices.Clone(b.inliers)
	slices.Reverse(opposite) // Reverse the points of b, because b was scanned in the opposite order to a.
	middles := make([]point, min(len(a.inliers), len(opposite)))
	for i := range middles {
		middles[i] = scaled(a.inliers[i]+opposite[i], 0.5)
	}
	fit := func(points []point) shape { return fitLine(points, a.normal) }
	if straight := inliers(middles, fit); len(straight) > 0 {
		middles = straight
	}
	a.normal = fit(middles).normal
	b.normal = -a.normal
}
