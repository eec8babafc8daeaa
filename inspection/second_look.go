package inspection

import (
	"math"
	"slices"
)

// NeedsSecondLook reports whether the float graph must judge a frame again, because a faster graph's output o is a
// close call. The function bandOf says how far the scores of a tool's model may be from the float graph's, and returns
// 0 for a tool that is exact. A recipe without tools has the one tool "".
//
// An output is a close call in these cases:
//   - A score lies within the band of one of its DecidingThresholds. This also covers every count.
//   - A detection that may count differs from its minimum size by at most the band's share of that size, or by a pixel.
//   - The good classes of a softmax classifier add up to within the band of min_ignored_score.
//   - A class that sorts an object, or that hides the other classes, leads by less than twice the band.
//
// A frame that clearly fails needs no second look, unless the part has several units, each of which gets a verdict.
// The observation must contain the detections down to one band below report_at, as Trial.Observation does.
func (r *Recipe) NeedsSecondLook(o Observation, bandOf func(tool string) float64) bool {
	closeTools := r.closeTools(o, bandOf)
	if len(closeTools) == 0 {
		return false
	}
	failsClearly := func(d Defect) bool {
		if d.Verdict != Fail || !slices.Contains(closeTools, d.Tool) {
			return d.Verdict == Fail
		}
		c := r.newCloseness(o, d.Tool, nil, bandOf(d.Tool))
		return r.IsScored(d) && !c.isCloseDetection(d, c.thresholdsOf(d.Class, nil))
	}
	return len(r.Units()) > 1 || !slices.ContainsFunc(r.Judge(o).Defects, failsClearly)
}

// closeTools returns the tools whose output is a close call, and the tools that check the objects which those find.
func (r *Recipe) closeTools(o Observation, bandOf func(tool string) float64) (tools []string) {
	if len(r.Tools) == 0 {
		if r.newCloseness(o, "", nil, bandOf("")).isCloseOutput(o) {
			return []string{""}
		}
		return nil
	}
	for _, g := range r.ToolRegions(o.View) {
		c := r.newCloseness(o, g.Tool, &g, bandOf(g.Tool))
		if output := o.Regions[g.Name]; c.isCloseOutput(output) ||
			slices.ContainsFunc(output.OfObjects, c.isCloseOutput) {
			tools = append(tools, g.Tool)
		}
	}
	return r.WithObjectChecks(o.View, tools)
}

// DecidingThresholds returns the scores at which a detection of a class changes what the named tool makes of it. The
// result is empty for a class that decides nothing. The argument anomalyLabels is as in Observation.
func (r *Recipe) DecidingThresholds(tool, class string, anomalyLabels []string) []float64 {
	return r.newCloseness(Observation{}, tool, nil, 0).thresholdsOf(class, anomalyLabels)
}

// closeness finds the close calls in the output of one tool.
type closeness struct {
	evaluation
	band float64
	// objectRules contains the rules of the regions that check the tool's objects.
	objectRules []*ObjectRule
}

func (r *Recipe) newCloseness(frame Observation, tool string, region *Region, band float64) *closeness {
	c := &closeness{band: band, evaluation: evaluation{
		recipe:        r,
		tool:          r.Tool(tool),
		region:        region,
		view:          frame.View,
		facts:         frame.Facts,
		scale:         r.Scale(frame.View),
		geometryValid: frame.Facts != nil,
	}}
	for _, g := range r.Regions {
		if g.Each != nil && r.FinderOf(g).Tool == tool {
			c.objectRules = append(c.objectRules, g.Each)
		}
	}
	return c
}

// thresholdsOf implements Recipe.DecidingThresholds.
func (c *closeness) thresholdsOf(class string, anomalyLabels []string) (thresholds []float64) {
	if c.tool.Classifier != nil { // The score of "unsure" includes the test of the best class's lead.
		if class == ClassUnsure {
			return []float64{UnsureAt}
		}
		return nil
	}
	rule, known := c.tool.Rule(class)
	if known && !rule.Ignore {
		thresholds = append(thresholds, rule.ReviewAt, rule.RejectAt)
	}
	if rule.Expect != nil || rule.Ignore && c.tool.Objects.limitsTotal() {
		counting := c.tool.countingRule(class)
		thresholds = append(thresholds, counting.DoubtfulAt, counting.PresentAt)
	}
	if slices.ContainsFunc(c.objectRules, func(each *ObjectRule) bool { return each.HandsOn(class) }) {
		thresholds = append(thresholds, c.recipe.ReportAt)
	}
	if anomalyLabels != nil {
		for name, other := range c.tool.Classes {
			if other.Expect != nil && name != "*" && !slices.Contains(anomalyLabels, name) {
				thresholds = append(thresholds, anomalyAtPresence(other.PresentAt))
			}
		}
	}
	return slices.DeleteFunc(thresholds, func(at float64) bool { return at <= 0 || at > 1 })
}

// isCloseOutput reports whether the model's output for one image, region or object is a close call.
func (c *closeness) isCloseOutput(output Observation) bool {
	if c.band <= 0 {
		return false
	}
	isClose := func(k Candidate) bool {
		thresholds := c.thresholdsOf(k.Class, output.AnomalyLabels)
		if len(thresholds) == 0 || k.Score < slices.Min(thresholds)-c.band {
			return false
		}
		// An excluded area hides a defect, but neither a surplus object nor a missing component.
		d, callable := c.locate(k)
		rule, _ := c.tool.Rule(k.Class)
		return (callable || rule.Ignore || output.AnomalyLabels != nil) && c.isCloseDetection(d, thresholds)
	}
	return slices.ContainsFunc(output.Candidates, isClose) ||
		slices.ContainsFunc(output.Distributions, c.isCloseDistribution)
}

// isCloseDetection reports whether the score or the size of a detection that may count is a close call.
func (c *closeness) isCloseDetection(d Defect, thresholds []float64) bool {
	rule, _ := c.tool.Rule(d.Class)
	minSize := max(rule.MinSizePx, rule.MinSizeMM*c.scale)
	surplus := d.longerSide() - minSize
	if minSize > 0 && math.Abs(surplus) <= max(c.band*minSize, 1) {
		return true
	}
	return surplus >= 0 && slices.ContainsFunc(thresholds, func(at float64) bool { return c.isNear(d.Score, at) })
}

// isCloseDistribution reports whether the scores of a softmax classifier are a close call as a whole.
func (c *closeness) isCloseDistribution(distribution []Candidate) bool {
	var good, total, best, second float64
	hasGood := false
	for _, k := range distribution {
		total += k.Score
		second = max(second, min(best, k.Score))
		best = max(best, k.Score)
		if c.tool.CountsAsGood(k.Class) {
			good += k.Score
			hasGood = true
		}
	}
	// A graph that outputs only its best class may have given all the rest to a single other class.
	showsOnlyBest := second == 0
	if showsOnlyBest {
		second = 1 - total
	}
	leadDecides := showsOnlyBest || c.region != nil && c.region.Each != nil
	return len(distribution) > 0 && leadDecides && best-second <= 2*c.band ||
		hasGood && c.recipe.MinIgnoredScore > 0 && c.isNear(good, c.recipe.MinIgnoredScore)
}

func (c *closeness) isNear(score, threshold float64) bool { return math.Abs(score-threshold) <= c.band }
