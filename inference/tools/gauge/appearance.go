package gauge

import (
	"fmt"
	"math"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection/recipe"
)

// This file checks that the measured edges look like those of the good part. A size alone does not prove that: a bore
// that is closed by a skin of flash still has a round edge of the right diameter.

// greyKeys are the recipe keys for the grey levels in which a caliper begins, and for those behind its edge.
var greyKeys = [2]string{"grey_outside", "grey_inside"}

// greyRange is a range of grey levels, both ends included. The zero value means that the recipe states no range.
type greyRange struct{ low, high float64 }

func (g greyRange) isStated() bool { return g != greyRange{} }

// admits reports whether a grey level lies within the range. Every level does if no range is stated.
func (g greyRange) admits(level float64) bool {
	return !g.isStated() || g.low <= level && level <= g.high
}

func parseGrey(s recipe.Settings) (ranges [2]greyRange) {
	for side, key := range greyKeys {
		if !s.Has(key) {
			continue
		}
		ends := s.Numbers(key, 2, 0, math.MaxUint8)
		if ends[0] >= ends[1] {
			s.Fail(key, "write [low, high], with a margin for the light", "it is no range of grey levels")
		}
		if ends[0] > 0 || ends[1] < math.MaxUint8 { // The whole range suits every camera, so it counts as none.
			ranges[side] = greyRange{ends[0], ends[1]}
		}
	}
	return ranges
}

// shadeBeside returns the grey level just before the edge if sign is -1, and just behind the edge if sign is 1.
func (v edgePoint) shadeBeside(sign float64) float64 {
	return v.by.grey[min(max(int(v.offset+sign*3*v.by.smoothingPx), 0), len(v.by.grey)-1)]
}

func shadeBehind(v edgePoint) float64 { return v.shadeBeside(1) }

// insideShades returns the grey levels that the calipers see behind the edge, and a range around those levels.
func (c candidate) insideShades() (seen, allowed greyRange) {
	const (
		ignored     = 0.15 // This share of the calipers may see a reflection, or the flank of a thread.
		lightMargin = 0.25 // The light may vary by this fraction.
		noiseMargin = 5
		// glareShare is the least margin, as a fraction of the edge's contrast. The level on the dark side of an edge
		// depends mostly on the light that spills over from the bright side.
		glareShare = 0.2
	)
	room := func(level float64) float64 {
		return max(lightMargin*c.channel.litPart(level)+noiseMargin, glareShare*c.quantile(0.5, contrastOf))
	}
	darkest := c.quantile(ignored, shadeBehind)
	brightest := c.quantile(1-ignored, shadeBehind)
	seen = greyRange{math.Floor(darkest), min(math.Floor(brightest)+1, math.MaxUint8)}
	allowed.low = max(math.Floor(darkest-room(darkest)), 0)
	allowed.high = min(math.Ceil(brightest+room(brightest)), math.MaxUint8)
	return seen, allowed
}

// isOverexposed reports whether most calipers see clipped white beside their edge.
func (c consensus) isOverexposed() bool {
	clipped := 0
	for _, v := range c.agreeing {
		if max(v.shadeBeside(-1), v.shadeBeside(1)) > math.MaxUint8-1 {
			clipped++
		}
	}
	return 2*clipped > len(c.agreeing)
}

// edgesCrossed returns how many edges of either polarity, and of at least the given contrast, a typical caliper
// crosses.
func (r rake) edgesCrossed(contrast float64) int {
	counts := make([]float64, len(r.calipers))
	for i, p := range r.calipers {
		for _, k := range p.peaks {
			if k.contrast >= contrast {
				counts[i]++
			}
		}
	}
	return int(vision.Median(counts))
}

// countEdges returns the number that the key `edges` limits. An edge counts if its contrast is `factor` times its
// feature's threshold.
func (g *checker) countEdges(m *measurement, factor float64) (count int) {
	for i, f := range g.features {
		if i == 0 || g.hasBoxes() { // The calipers of both sides of a width cross the same edges.
			count += m.found[i].edgesCrossed(factor * f.threshold())
		}
	}
	return count
}

// checkEdgeCount reports a part that has fewer edges than the good part, such as a washer without its bore. Further
// edges are no fault, because a reflection or the rib of a belt is an edge too.
func (g *checker) checkEdgeCount(r *report) {
	if g.edgeCount == 0 {
		return
	}
	if found := g.countEdges(r.measurement, 1); found < g.edgeCount {
		const format = "the number of edges is %d, but a good part has %d: check the part and the light"
		r.review(ClassWrongFeature, fmt.Sprintf(format, found, g.edgeCount), r.featurePlace)
	}
}
