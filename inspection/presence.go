package inspection

import "math"

// presenceSteepness sets how sharply Presence falls around an anomaly score of 0.5. The curve has to be steep because
// scores cluster there: a good part may score 0.45, and this exponent gives it a presence of 0.96.
const presenceSteepness = 16

// Presence converts an anomaly score to a score for how closely a region resembles the training images. The conversion
// is a falling S-shaped curve. An anomaly of 0 gives 1, an anomaly of 1 gives 0, and the model's threshold of 0.5 gives
// 0.5.
func Presence(anomaly float64) float64 {
	return 1 / (1 + math.Pow(anomaly/(1-anomaly), presenceSteepness))
}

// anomalyAtPresence is the inverse of Presence.
func anomalyAtPresence(presence float64) float64 {
	return 1 / (1 + math.Pow(presence/(1-presence), 1.0/presenceSteepness))
}

// countGoodAppearance lets an anomaly model check that a component is present. It returns 1 if the region resembles the
// model's training images, and 0 otherwise.
func (c *evaluation) countGoodAppearance(o Observation, rule ClassRule) int {
	for _, k := range o.Candidates {
		d := c.newDefect(k)
		// Look for anomalies in the tool's whole region, even if the recipe limits defects to a smaller area. Otherwise
		// a missing component could go unnoticed.
		inTool := c.region != nil && c.facts.templateShape(d).touches(c.region)
		if (inTool || c.assignIncluded(&d)) && !(Presence(k.Score) >= rule.PresentAt) {
			return 0
		}
	}
	return 1
}
