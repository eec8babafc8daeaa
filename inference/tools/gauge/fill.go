package gauge

import (
	"math"

	"github.com/assay-vision/assay/inspection"
)

// This file says on which side of its box a level lies that the calipers have not found.

// fillDetails explains each inspection.Defect.Fill.
var fillDetails = map[inspection.Fault]string{
	inspection.FaultFull:  "no edge was found, because the box is full: the level is too high",
	inspection.FaultEmpty: "no edge was found, because the box is empty: the level is too low",
}

// fillOf returns FaultFull if the calipers of a level see only the shade that belongs below the level, and FaultEmpty if
// they see only the shade above it. It returns "" if the shades cannot tell, as with a clear liquid, or with a level
// that lies within the box but is covered by foam.
func (g *checker) fillOf(found []consensus) inspection.Fault {
	// leastShare leaves room for a rib, a reflection or the top of a label.
	const leastShare = 0.8
	f := g.features[0]
	isUpright := math.Abs(imag(f.direction)) > math.Abs(real(f.direction))
	if g.measure != position || !isUpright || len(found) == 0 || !f.grey[0].isStated() || !f.grey[1].isStated() {
		return ""
	}
	above, below := f.grey[0], f.grey[1]
	if imag(f.direction) < 0 { // The calipers search upwards.
		above, below = below, above
	}
	switch {
	case found[0].shareOf(below, above) >= leastShare:
		return inspection.FaultFull
	case found[0].shareOf(above, below) >= leastShare:
		return inspection.FaultEmpty
	}
	return ""
}

// shareOf returns the fraction of the rake's samples that lie nearer to the shade `wanted` than to the shade `other`. A
// sample within both ranges counts for neither.
func (r rake) shareOf(wanted, other greyRange) float64 {
	var matching, all float64
	for _, p := range r.calipers {
		for _, level := range p.grey {
			if all++; wanted.distanceTo(level) < other.distanceTo(level) {
				matching++
			}
		}
	}
	return matching / all
}

// distanceTo returns how far a level lies outside the range, or 0 if it lies within.
func (g greyRange) distanceTo(level float64) float64 { return max(g.low-level, level-g.high, 0) }
