package gauge

import (
	"math"

	"github.com/assay-vision/assay/inspection/autolimit"
)

// ValuesWithMainLimits implements inspection.LimitSharer.
func (g *checker) ValuesWithMainLimits() []string {
	return []string{g.measure, smallestTwoPoint, largestTwoPoint, lowestCrest, highestCrest}
}

// edgeDeviation names the reading for max_deviation. Unlike the value "deviation", it comes with room.
const edgeDeviation = "edge_deviation"

// AdjustableLimits implements autolimit.Adjustable. It leaves out all sizes in millimetres, because those come from the
// part's drawing.
func (g *checker) AdjustableLimits() (all []autolimit.Limit) {
	dimension := autolimit.Limit{
		Readings:  g.ValuesWithMainLimits(),
		Min:       "min",
		Max:       "max",
		Nominal:   "nominal",
		Tolerance: "tolerance",
		Margin:    proposedToleranceDeg,
		Decimals:  1,
	}
	if g.isAngle() {
		all = append(all, dimension)
	} else if g.unit == "px" {
		dimension.Margin = proposedTolerancePx
		dimension.Share = proposedToleranceShare
		dimension.IsConstant = true
		all = append(all, dimension)
	}
	if g.unit == "px" {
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

// featureAgreement names the reading for min_agreement. Unlike the value "agreement", it belongs to one feature.
const featureAgreement = "feature_agreement"

// prefixOf returns the beginning of the keys and readings that belong to feature i.
func (g *checker) prefixOf(i int) string {
	if g.hasBoxes() {
		return pairKeys[i] + "."
	}
	return ""
}

// Cutoffs implements autolimit.CutoffFitter. A largest or smallest width has none, because it could lie at any caliper
// that finds no edge.
func (g *checker) Cutoffs() (all []autolimit.Cutoff) {
	const margin = 4 // in percent of the calipers
	for i, f := range g.features {
		if !f.isContour && (i == 0 || g.hasBoxes()) {
			all = append(all, autolimit.Cutoff{
				Reading: g.prefixOf(i) + featureAgreement,
				Key:     g.prefixOf(i) + "caliper.min_agreement",
				Value:   f.requiredAgreement(),
				Lowest:  leastAgreement,
				Margin:  margin,
			})
		}
	}
	return all
}

// SetupReadings implements autolimit.SetupReader. Each reading asks for the room that Propose gives to a template. The
// shades are those that the calipers see, also if the present ranges do not admit them.
func (g *checker) SetupReadings(output any) (all []autolimit.Reading) {
	m, _ := output.(measurement)
	addShades := func(name string, seen, allowed greyRange) {
		all = append(all,
			autolimit.Reading{Name: name, Number: seen.low, Room: seen.low - allowed.low},
			autolimit.Reading{Name: name, Number: seen.high, Room: allowed.high - seen.high})
	}
	for i, c := range m.found {
		prefix := g.prefixOf(i)
		oneCaliper := 100 / float64(len(c.calipers))
		all = append(all, autolimit.Reading{Name: prefix + featureAgreement, Number: c.agreement(), Room: oneCaliper})
		f := g.features[i]
		f.grey = [2]greyRange{}
		c = f.findConsensus(&scanner{}, c.rake)
		if f.whyMissing(c) != "" {
			continue
		}
		seen, allowed := candidate{feature: f, picks: c.agreeing}.bothShades()
		for side, key := range greyKeys {
			addShades(prefix+key, seen[side], allowed[side])
		}
	}
	if m.first != nil && g.maxDeviation > 0 {
		room := m.proposedDeviationPx() - m.deviation
		all = append(all, autolimit.Reading{Name: edgeDeviation, Number: m.deviation, Room: room})
	}
	return all
}
