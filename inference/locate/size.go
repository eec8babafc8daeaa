package locate

import (
	"fmt"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

const (
	// maxGrowth is the fraction by which a part may be larger or smaller than its template. A difference of 2% should
	// pass and 3% should fail, so the limit lies in between.
	maxGrowth = 0.025
	// edgeDrift is how far, in pixels, an edge can seem to move when exposure or focus changes. The size check allows
	// for this, which matters for tiny parts.
	edgeDrift = 0.5
)

// stretchesOf returns the directions in which a part's size is measured. A slender part is measured only lengthwise,
// because pins and screws come in several lengths with the same width.
func stretchesOf(b *body, hull []inspection.Point) []inspection.Point {
	const slender = 8
	if b.length < slender*b.width {
		return []inspection.Point{{X: 1}, {Y: 1}}
	}
	from := slices.MaxFunc(hull, byDistanceFrom(hull[0]))
	to := slices.MaxFunc(hull, byDistanceFrom(from))
	return []inspection.Point{{X: (to.X - from.X) / distance(from, to), Y: (to.Y - from.Y) / distance(from, to)}}
}

// checkScale returns an error if the matched part is too large or too small. A good match score does not rule that out:
// a rod's sides match whatever its length. So checkScale fits all the edges again, this time letting the scale vary.
func checkScale(part *sighting) error {
	s := part.gauge
	if s == nil {
		return nil
	}
	// A fit finds only edges that are close to where it expects them, so try several initial sizes (0.06 is 6 %
	// larger). Stop early at the score `sure`, which is reached only if the part's ends match as well as its sides.
	guesses := [...]float64{0, 0.06, -0.06, 0.12, -0.12, 0.2}
	sure := 1 - part.body.width/part.body.length/8
	m := part.match
	m.at = part.toFrame(m, s.pivot)
	best := s.refine(part.frame, m, s.decisive)
	for _, growth := range guesses {
		if best.score >= sure {
			break
		}
		fit := m
		fit.growth = growth
		for level := max(s.top, s.decisive); level >= s.decisive; level-- {
			fit = s.refine(part.frame, fit, level)
		}
		if fit.score > best.score {
			best = fit
		}
	}
	best = s.refine(part.frame, best, max(s.decisive-1, 0))
	if math.Abs(best.growth) <= max(maxGrowth, edgeDrift/s.radius) {
		return nil
	}
	return fmt.Errorf("its size is %.1f %% of the template's, and must be within 2 %%: "+
		"check that it is the right part, and the camera's distance", 100*(1+best.growth))
}
