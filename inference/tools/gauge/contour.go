package gauge

import (
	"math"
	"slices"
)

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
