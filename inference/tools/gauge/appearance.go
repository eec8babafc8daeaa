package gauge

import (
	"fmt"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// This file checks that the measured edges look like those of the good part. A size alone does not prove that: a bore
// that is closed by a skin of flash still has a round edge of the right diameter.

// greyKeys are the recipe keys for the grey levels on the two sides of an edge, in the order of `sides`.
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
		ranges[side] = greyRange{ends[0], ends[1]}
	}
	return ranges
}

// greyRoom returns how far the proposed limits lie from the grey level on one side of a good edge.
func (e *edge) greyRoom(side int) float64 {
	const (
		lightMargin = 0.25 // The light may vary by this fraction.
		noiseMargin = 5
		// glareShare is the least margin, as a fraction of the edge's contrast. The level on the dark side of an edge
		// depends mostly on the light that spills over from the bright side.
		glareShare = 0.15
	)
	return max(lightMargin*e.grey[side]+noiseMargin, glareShare*e.contrast())
}

// proposeGrey adds the grey levels beside the given edges of a good part to p.
func proposeGrey(p inspection.Proposal, edges ...*edge) {
	for side, key := range greyKeys {
		all := greyRange{low: math.MaxUint8}
		for _, e := range edges {
			spread := e.greyRoom(side)
			all.low = min(all.low, e.grey[side]-spread)
			all.high = max(all.high, e.grey[side]+spread)
		}
		p[key] = []float64{max(math.Floor(all.low), 0), min(math.Ceil(all.high), math.MaxUint8)}
	}
}

func (e *edge) contrast() float64 { return math.Abs(e.grey[1] - e.grey[0]) }

// mismatchOf explains how the measured edges differ from those of the good part. It returns "" if they do not differ.
func (c *checker) mismatchOf(m *measurement, tool *scanner) string {
	const remedy = "check the part and the light"
	found := len(m.traced)
	// A bore needs only half of the contrast that it needs in a proposal, so that no good part is a borderline case.
	if found < c.edgeCount && isMost(c.boreSightings(m, tool, faintShare/2), coarseScans) {
		found++
	}
	if c.edgeCount > 0 && found != c.edgeCount {
		return fmt.Sprintf("the number of edges is %d, but a good part has %d: %s", found, c.edgeCount, remedy)
	}
	for i, f := range c.features {
		for side, want := range f.grey {
			got := math.Round([...]*edge{m.first, m.second}[i].grey[side])
			if !want.admits(got) {
				const format = "%s is %g, but a good part has %g to %g: %s"
				return fmt.Sprintf(format, greyKeys[side], got, want.low, want.high, remedy)
			}
		}
	}
	return ""
}

// boreSightings looks within a measured circle for an edge of the opposite polarity, such as the bore of a washer, or a
// part that lies in a round nest. It returns how many of coarseScans radii cross such an edge. That edge needs the
// fraction `share` of the circle's own contrast.
func (c *checker) boreSightings(m *measurement, tool *scanner, share float64) (count int) {
	if len(c.features) > 1 {
		return 0
	}
	f := c.features[0]
	circle := m.traced[0]
	for _, e := range m.traced {
		if e.radius < circle.radius {
			circle = e
		}
	}
	tool.polarity = math.Copysign(1, circle.grey[0]-circle.grey[1])
	least := share * circle.contrast()
	isBore := func(s step) bool {
		return !s.isCutOff && s.after-max(s.before, tool.polarity*circle.grey[1]) >= least
	}
	for i := range coarseScans {
		radius := scan{origin: circle.seen.centre, direction: f.spoke(i, coarseScans), from: -circle.seen.radius}
		if slices.ContainsFunc(tool.stepsOf(radius), isBore) {
			count++
		}
	}
	return count
}
