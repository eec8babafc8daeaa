package gauge

import (
	"math"

	"github.com/assay-vision/assay/inference/vision"
)

// This file contains what is special about one straight edge, such as a fill level. See ADR 0175.

// insideShade returns the level that the key grey_inside limits. Behind a level it is the median of a longer stretch,
// because a bright rib in the liquid could pass for air, and a dark rib in the air for the liquid.
func (f feature) insideShade(v edgePoint) float64 {
	const stretchPx = 12
	if !f.isLevel || f.isTraced {
		return shadeBehind(v)
	}
	grey := v.by.grey
	from := min(int(v.offset+3*v.by.smoothingPx), len(grey)-1)
	return vision.Median(grey[from:min(from+stretchPx, len(grey))])
}

// middleContrast returns the contrast of the strongest edge in the middle third of a typical caliper.
func (f feature) middleContrast(r rake) float64 {
	contrasts := make([]float64, len(r.calipers))
	for i, p := range r.calipers {
		for _, k := range p.peaks {
			if f.hasPolarityOf(k) && int(3*k.offset)/len(p.grey) == 1 {
				contrasts[i] = max(contrasts[i], k.contrast)
			}
		}
	}
	return vision.Median(contrasts)
}

// suitability weighs a candidate by how much its edge looks like the one that a person means by drawing a box across a
// single edge. It is 1 for the other measures.
func (g *checker) suitability(c candidate) float64 {
	const (
		// An edge loses half of its weight at this distance from the middle, as a fraction of the calipers' length.
		halfAt     = 0.22
		leastPlace = 0.15
		// A line, such as a rib, has the same shade on both sides. It still counts, because so does the level of water.
		leastStep   = 0.1
		steepestDeg = 30
	)
	if c.score == 0 || g.measure != position && g.measure != edgeAngle {
		return 1
	}
	place := max(1/(1+math.Pow((c.depth()-0.5)/halfAt, 4)), leastPlace)
	if g.measure == edgeAngle {
		return place
	}
	var points []point
	for _, v := range c.picks {
		points = append(points, v.found)
	}
	if math.Abs(dot(c.fit(points).normal, c.direction)) < math.Cos(steepestDeg*degree) {
		return 0 // This edge is more likely a bottle's shoulder than its level.
	}
	step := c.quantile(0.5, lastingStep) / c.quantile(0.5, contrastOf)
	return place * math.Sqrt(min(max(step, leastStep), 1))
}

// depth returns where the edge lies along the calipers, from 0 at their start to 1 at their end.
func (c candidate) depth() float64 {
	return c.quantile(0.5, func(v edgePoint) float64 { return (v.offset + 1) / float64(len(v.by.grey)) })
}

// lastingStep returns how much of an edge's contrast remains between the areas on its two sides. The area behind the
// edge must begin at once, so that a rib just above a level does not get the level's step.
func lastingStep(v edgePoint) float64 {
	const reachPx = 20
	grey := v.by.grey
	at := int(v.offset)
	before := vision.Median(grey[max(at-reachPx, 0):at])
	behind := vision.Median(grey[at+1 : min(at+1+reachPx, len(grey))])
	if v.rises {
		return min(behind, shadeBehind(v)) - before
	}
	return before - max(behind, shadeBehind(v))
}

// shades returns the levels that the calipers see on one side of the edge, and a generous range around those levels.
// The argument `of` reads that side. If `apart` is not nil, the range leaves out the level that `apart` reads, as far as
// the light allows.
func (c candidate) shades(of, apart func(edgePoint) float64) (seen, allowed greyRange) {
	const lightMargin, leastLightMargin, noiseMargin, leastNoiseMargin = 0.35, 0.1, 10, 3
	ignored := 0.15 // This share of the calipers may see a reflection or a shadow.
	if c.isContour && !c.isTraced {
		ignored = 0
	}
	darkest := c.quantile(ignored, of)
	brightest := c.quantile(1-ignored, of)
	room := func(level float64) float64 {
		return max(lightMargin*c.channel.litPart(level)+noiseMargin, c.quantile(0.5, contrastOf)/2)
	}
	leastRoom := func(level float64) float64 { return max(leastLightMargin*c.channel.litPart(level), leastNoiseMargin) }
	low := darkest - room(darkest)
	high := brightest + room(brightest)
	if apart != nil {
		other := c.quantile(0.5, apart)
		if nearest := darkest - leastRoom(darkest); other < nearest {
			low = max(low, min(mix(darkest, other, 0.7), nearest))
		}
		if nearest := brightest + leastRoom(brightest); other > nearest {
			high = min(high, max(mix(brightest, other, 0.7), nearest))
		}
	}
	seen = greyRange{math.Floor(darkest), min(math.Floor(brightest)+1, math.MaxUint8)}
	return seen, greyRange{max(math.Floor(low), 0), min(math.Ceil(high), math.MaxUint8)}
}

// bothShades returns the seen and the allowed levels of a candidate, in the order of greyKeys. For a level, each range
// leaves out the other side's shade. The calipers begin in the liquid if a bottle is overfilled, and they see air
// behind a rib if it is empty.
func (c candidate) bothShades() (seen, allowed [2]greyRange) {
	atStart := func(v edgePoint) float64 { return v.by.startShade() }
	var apart func(edgePoint) float64
	if c.isLevel {
		apart = c.insideShade
	}
	seen[0], allowed[0] = c.shades(atStart, apart)
	if c.isLevel && !c.isTraced {
		seen[1], allowed[1] = c.shades(c.insideShade, atStart)
	} else {
		seen[1], allowed[1] = c.insideShades()
	}
	return seen, allowed
}
