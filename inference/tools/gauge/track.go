package gauge

import (
	"cmp"
	"math"
	"math/cmplx"
	"slices"
)

// spot is a local measurement, such as the deviation of one edge point, or the width at one height.
type spot struct {
	along    float64  // along is the position along the edge, in pixels.
	px       float64  // px is the measured length, in pixels.
	contacts [2]point // contacts are the ends of the measured length, in template pixels. They may be the same point.
}

func byPosition(a, b spot) int { return cmp.Compare(a.along, b.along) }
func byLength(a, b spot) int   { return cmp.Compare(a.px, b.px) }

func contactsOf(spots []spot) (points []point) {
	for _, s := range spots {
		points = append(points, s.contacts[:]...)
	}
	return points
}

// track is a series of local measurements along one edge, or along two opposite edges.
type track struct {
	spots []spot
	// joinPx is the largest distance along the edge at which two faulty spots still belong to the same place.
	joinPx float64
	// period is the length after which a track around a circle returns to its start. It is 0 for a straight edge.
	period float64
}

// samePlacePx is the usual track.joinPx. The boxes of two places that are closer than this would overlap.
const samePlacePx = 12

// places groups the faulty spots into separate places.
func (t track) places(isFaulty func(spot) bool) (places [][]spot) {
	var faulty []spot
	for _, s := range t.spots {
		if isFaulty(s) {
			faulty = append(faulty, s)
		}
	}
	slices.SortFunc(faulty, byPosition)
	for i, s := range faulty {
		if i == 0 || s.along-faulty[i-1].along > t.joinPx {
			places = append(places, nil)
		}
		places[len(places)-1] = append(places[len(places)-1], s)
	}
	last := len(places) - 1
	if last > 0 && t.period > 0 && faulty[0].along+t.period-faulty[len(faulty)-1].along <= t.joinPx {
		places[0] = append(places[0], places[last]...)
		return places[:last]
	}
	return places
}

// positionOf returns how far along the shape the point p lies, in pixels. A circle begins and ends at its left.
func (s shape) positionOf(p point) float64 {
	if s.isCircle() {
		return s.radius * cmplx.Phase(p-s.centre)
	}
	return dot(p-s.centre, s.normal*1i)
}

// deviations returns the distances of some points from the fitted shape. `found` has the points in template pixels, and
// `rectified` has the same points after lens correction.
func (e *edge) deviations(found, rectified []point) track {
	t := track{joinPx: samePlacePx, period: 2 * math.Pi * e.radius}
	for i, p := range rectified {
		t.spots = append(t.spots, spot{e.positionOf(p), math.Abs(e.depth(p)), [2]point{found[i], found[i]}})
	}
	return t
}

// profiles returns the distance of each point of two parallel edges from the axis between those edges. Both lists are
// sorted by the position along the axis.
func profiles(a, b *edge) (both [2][]spot) {
	axis := shape{centre: (a.centre + b.centre) / 2, normal: a.normal}
	for side, e := range [...]*edge{a, b} {
		outwards := math.Copysign(1, axis.depth(e.centre))
		both[side] = make([]spot, len(e.points))
		for i, p := range e.points {
			both[side][i] = spot{axis.positionOf(p), outwards * axis.depth(p), [2]point{e.found[i], e.found[i]}}
		}
		slices.SortFunc(both[side], byPosition)
	}
	return both
}

// across returns the size between a spot of one profile and a spot of the opposite profile.
func across(a, b spot) spot {
	return spot{a.along, a.px + b.px, [2]point{a.contacts[0], b.contacts[0]}}
}

// localEnvelopes slides a caliper whose jaws are jawPx wide along two profiles. It returns the sizes over the outermost
// points and over the innermost points. Both tracks are empty if the profiles are shorter than the jaws.
func localEnvelopes(both [2][]spot, jawPx float64) (outermost, innermost track) {
	const stepsPerJaw = 8
	under := func(profile []spot, start float64) []spot {
		first, _ := slices.BinarySearchFunc(profile, spot{along: start}, byPosition)
		end, _ := slices.BinarySearchFunc(profile, spot{along: start + jawPx}, byPosition)
		return profile[first:end]
	}
	from := max(both[0][0].along, both[1][0].along)
	travel := min(both[0][len(both[0])-1].along, both[1][len(both[1])-1].along) - from - jawPx
	steps := math.Ceil(travel / max(jawPx/stepsPerJaw, 1))
	for i := 0.0; travel > 0 && i <= steps; i++ {
		start := from + travel*i/steps
		a := under(both[0], start)
		b := under(both[1], start)
		if len(a) == 0 || len(b) == 0 { // The edge has a gap here, which is a defect of its own.
			continue
		}
		largest := across(slices.MaxFunc(a, byLength), slices.MaxFunc(b, byLength))
		smallest := across(slices.MinFunc(a, byLength), slices.MinFunc(b, byLength))
		largest.along = start
		smallest.along = start
		outermost.spots = append(outermost.spots, largest)
		innermost.spots = append(innermost.spots, smallest)
	}
	outermost.joinPx = jawPx / 2
	innermost.joinPx = jawPx / 2
	return outermost, innermost
}
