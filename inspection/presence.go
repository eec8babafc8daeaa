package inspection

import "math"

// presenceSteepness spreads the scores near an anomaly model's threshold over the range of present_at. Good parts score
// up to about 0.45, which gives 0.96.
const presenceSteepness = 16

// Presence converts an anomaly score, 0..1, to the score of the good appearance, 1..0. Both are 0.5 at the model's
// threshold. The odds of the one are a power of the inverse odds of the other.
func Presence(anomaly float64) float64 {
	return 1 / (1 + math.Pow(anomaly/(1-anomaly), presenceSteepness))
}

// countGoodAppearance returns 1 if an anomaly model finds its region as it was taught, and else 0.
func (c *evaluation) countGoodAppearance(o Observation, rule ClassRule) int {
	for _, k := range o.Candidates {
		d := c.newDefect(k)
		// An include region that covers only some of a tool's region must not hide an empty seat.
		inTool := c.region != nil && c.facts.templateShape(d).touches(c.region)
		if (inTool || c.assignIncluded(&d)) && !(Presence(k.Score) >= rule.PresentAt) {
			return 0
		}
	}
	return 1
}
