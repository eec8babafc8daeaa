package gauge

import (
	"cmp"
	"math"
	"math/cmplx"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// This file measures the two-point size of ISO 14405-1: the distance between two opposite points, as a micrometer reads
// it. Unlike the fitted size, which is a mean, the two-point size shows that a part is oval or tapered.

// These are the names of the values.
const (
	smallestTwoPoint = "smallest_two_point"
	largestTwoPoint  = "largest_two_point"
)

// hasOppositePoints reports whether the gauge's feature has a two-point size.
func (g *checker) hasOppositePoints() bool {
	return g.measure == width || g.measure == diameter && g.features[0].arcDeg > 180
}

// judgesTwoPoint reports whether the limits apply to the two-point sizes. They do unless the recipe declines them.
func (g *checker) judgesTwoPoint() bool { return g.hasOppositePoints() && !g.declinesTwoPoint }

// measureTwoPoint records the two-point sizes of the edges in m. Without two_point_px, it records none if the edges have
// too few opposite points.
func (g *checker) measureTwoPoint(tool *scanner, region inspection.Region, m *measurement) {
	edges := slices.Clone(m.fitted)
	for i, f := range g.features {
		if !f.isTraced {
			edges[i] = f.follow(tool, f.area(region), m.found[i], *edges[i])
		}
	}
	sizes := g.features[0].twoPointSizes(edges[0], edges[len(edges)-1])
	if window := cmp.Or(g.twoPointPx, sizes.defaultWindow()); window > 0 {
		m.twoPoint, m.twoPointRefusal = sizes.medianFiltered(window)
	}
}

// defaultWindow returns the length of the median filter that suits a sorted track, or 0 if the track is too short.
func (t track) defaultWindow() float64 {
	// A twelfth of the track is 15 degrees of a circle. A median over that angle hides only 1 % of an ovality.
	const share, shortestPx, longestPx = 1.0 / 12, 20, 60
	window := math.Floor(min(max(share*t.extent(), shortestPx), longestPx, t.extent()/4))
	if window < pitchPx {
		return 0
	}
	return window
}

func (g *checker) parseTwoPoint(s recipe.Settings) {
	const key = "two_point_px"
	switch {
	case !s.Has(key):
	case g.measure != width && g.measure != diameter:
		forbid(s, key)
	case s.IsText(key):
		g.declinesTwoPoint = s.Choice(key, none) == none
	case !g.hasOppositePoints():
		s.Fail(key, "remove it, or let arc_deg span more than 180 degrees", "the arc has no opposite points")
	default:
		g.twoPointPx = s.Number(key, pitchPx, 10_000)
	}
}

// twoPointSizes pairs each point of edge a with the opposite point of edge b. For a circle, a and b are the same edge,
// and the two points lie on a line through the fitted centre.
func (f feature) twoPointSizes(a, b *edge) track {
	sizes := track{joinPx: samePlacePx}
	var both [2][]spot
	if a.isCircle() {
		both = f.halves(a)
	} else {
		both = profiles(a, b)
	}
	if f.arcDeg == 360 {
		sizes.period = math.Pi * a.radius
	}
	sizes.spots = make([]spot, 0, len(both[0]))
	opposite := both[1]
	for _, s := range both[0] {
		for len(opposite) > 1 && opposite[1].along-s.along < s.along-opposite[0].along {
			opposite = opposite[1:]
		}
		if len(opposite) > 0 && math.Abs(opposite[0].along-s.along) <= 2*pitchPx {
			sizes.spots = append(sizes.spots, across(s, opposite[0]))
		}
	}
	return sizes
}

// halves returns the radii of the first 180 degrees of a circle's arc, and the radii of the rest. Opposite points get
// the same position, and both lists are sorted by that position.
func (f feature) halves(e *edge) (both [2][]spot) {
	for half := range both {
		both[half] = make([]spot, 0, len(e.points)/2+1)
	}
	for i, p := range e.points {
		turn := cmplx.Phase((p - e.centre) * cmplx.Conj(f.direction))
		half := 0
		if turn < 0 {
			half = 1
			turn += math.Pi
		}
		both[half] = append(both[half], spot{turn * e.radius, length(p - e.centre), [2]point{e.found[i], e.found[i]}})
	}
	slices.SortFunc(both[0], byPosition)
	slices.SortFunc(both[1], byPosition)
	return both
}

// extent returns the length of a sorted track, in pixels.
func (t track) extent() float64 {
	if len(t.spots) == 0 {
		return 0
	}
	return t.spots[len(t.spots)-1].along - t.spots[0].along
}

// medianFiltered returns the running median of a sorted track over windowPx of its length. It refuses a window that is
// so long that the median would hide an oval or a taper.
func (t track) medianFiltered(windowPx float64) (track, error) {
	if 2*windowPx > t.extent() {
		return track{}, refusef(causeEdgeTooShort,
			"only %.0f px of the edge have opposite points, which is less than twice "+
				"two_point_px: check the part, and then measure more of the edge or lower two_point_px", t.extent())
	}
	half := int(windowPx / t.extent() * float64(len(t.spots)-1) / 2)
	spots := t.spots
	if t.period > 0 {
		spots = slices.Concat(spots[len(spots)-half:], spots, spots[:half])
	}
	t.spots = make([]spot, 0, len(spots))
	window := make([]float64, 0, 2*half+1) // window is kept sorted.
	for i, s := range spots {
		at, _ := slices.BinarySearch(window, s.px)
		if window = slices.Insert(window, at, s.px); i < 2*half {
			continue
		}
		middle := spots[i-half]
		middle.px = window[half]
		t.spots = append(t.spots, middle)
		at, _ = slices.BinarySearch(window, spots[i-2*half].px)
		window = slices.Delete(window, at, at+1)
	}
	return t, nil
}
