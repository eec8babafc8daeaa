package gauge

import (
	"math"

	"github.com/assay-vision/assay/inspection/autolimit"
)

// ValuesWithMainLimits implements inspection.LimitSharer.
func (c *checker) ValuesWithMainLimits() []string {
	return []string{c.measure, smallestTwoPoint, largestTwoPoint, lowestCrest, highestCrest}
}

// edgeDeviation names the reading for max_deviation. Unlike the value "deviation", it includes rough patches.
const edgeDeviation = "edge_deviation"

// AdjustableLimits implements autolimit.Adjustable. It leaves out all sizes in millimetres, because those come from the
// part's drawing.
func (c *checker) AdjustableLimits() (all []autolimit.Limit) {
	dimension := autolimit.Limit{
		Readings:  c.ValuesWithMainLimits(),
		Min:       "min",
		Max:       "max",
		Nominal:   "nominal",
		Tolerance: "tolerance",
		Margin:    proposedToleranceDeg,
		Decimals:  1,
	}
	if c.isAngle() {
		all = append(all, dimension)
	} else if c.unit == "px" {
		dimension.Margin = proposedTolerancePx
		dimension.Share = proposedToleranceShare
		dimension.IsConstant = true
		all = append(all, dimension)
	}
	if c.unit == "px" {
		all = append(all,
			autolimit.Limit{Readings: []string{edgeDeviation}, Max: "max_deviation", Decimals: 1},
			autolimit.Limit{Readings: []string{highestRoot}, Max: "thread.max_root", Margin: 1, Decimals: 1},
			autolimit.Limit{
				Readings:  []string{threadPitch},
				Nominal:   "thread.pitch",
				Tolerance: "thread.pitch_tolerance",
				Margin:    0.5,
				Share:     0.05,
				Decimals:  1,
			},
		)
	}
	for _, prefix := range []string{"", "from.", "to."} {
		for _, key := range greyKeys {
			all = append(all, autolimit.Limit{
				Readings:   []string{prefix + key},
				Min:        prefix + key + ".0",
				Max:        prefix + key + ".1",
				Highest:    math.MaxUint8,
				OnlyRoom:   true,
				IsConstant: true,
			})
		}
	}
	return all
}

// SetupReadings implements autolimit.SetupReader. Each reading asks for the room that Propose gives to a template.
func (c *checker) SetupReadings(output any) (all []autolimit.Reading) {
	m, _ := output.(measurement)
	if m.refusal != nil || m.first == nil {
		return nil
	}
	var prefixes [2]string
	if c.hasBoxes() {
		prefixes = [2]string{"from.", "to."}
	}
	for i, e := range []*edge{m.first, m.second} {
		for side, key := range greyKeys {
			all = append(all, autolimit.Reading{Name: prefixes[i] + key, Number: e.grey[side], Room: e.greyRoom(side)})
		}
	}
	deviation := m.deviationWithPatches()
	room := max(proposedBurrPx, proposedBurrFactor*deviation) - deviation
	return append(all, autolimit.Reading{Name: edgeDeviation, Number: deviation, Room: room})
}

// SetupReadings implements autolimit.SetupReader. It returns the shades in which the calipers begin, also if the
// present grey_outside does not admit them.
func (g *caliperGauge) SetupReadings(output any) (all []autolimit.Reading) {
	m, _ := output.(caliperMeasurement)
	for i, c := range m.found {
		f := g.features[i]
		f.grey[0] = greyRange{}
		c = f.findConsensus(&scanner{}, c.rake)
		if f.whyMissing(c) != "" {
			continue
		}
		name := greyKeys[0]
		if g.hasBoxes() {
			name = pairKeys[i] + "." + name
		}
		seen, allowed := candidate{feature: f, picks: c.agreeing}.startShades(g.measure)
		all = append(all,
			autolimit.Reading{Name: name, Number: seen.low, Room: seen.low - allowed.low},
			autolimit.Reading{Name: name, Number: seen.high, Room: allowed.high - seen.high})
	}
	return all
}
