package proof

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// maxStoppedPercent limits the good images that only the candidate stops, under each recipe.
const maxStoppedPercent = 1

// comparison sums up how one candidate, together with its second looks, differs from the float graph under one recipe.
type comparison struct {
	recipe *testedRecipe
	// losses describes each lost defect.
	losses  []loss
	good    int
	stopped []string // stopped names the good images that no longer pass.
}

type loss struct {
	image string
	what  string // what describes the defect in English.
}

// add compares the judgement that a node would give an image with the float graph's. An image that has calibrated the
// candidate cannot speak for it, but a defect that is lost even there still speaks against it.
func (c *comparison) add(t *trial, j inspection.Judgement, band float64) {
	if !t.Bad && !t.calibrates {
		if c.good++; j.Verdict != inspection.Pass {
			c.stopped = append(c.stopped, t.Name)
		}
	}
	before := len(c.losses)
	float := c.recipe.detections(t.float.Judgement)
	// A detection within the band may go if the verdict stays, because a frame that clearly fails gets no second look.
	margin := band
	if t.float.Verdict.StricterThan(j.Verdict) {
		margin = 0
	}
	for i, m := range match(float, c.recipe.detections(j)) {
		now := detection{}
		now.Verdict = inspection.Pass
		if m != nil {
			now = *m
		}
		if d := float[i]; d.matters(t.Bad) && c.isLost(d, now, margin) {
			c.losses = append(c.losses, loss{t.Name, describeLoss(d, m)})
		}
	}
	if t.Bad && len(c.losses) == before {
		c.addOtherLosses(t, j)
	}
}

// isLost reports whether the candidate falls short of a threshold that the float graph clears by the margin. A FAIL that
// becomes REVIEW is lost too, because the ejector may no longer fire. So is an object that is no longer checked.
func (c *comparison) isLost(d, now detection, margin float64) bool {
	clears := func(threshold float64) bool { return float32(d.Score) >= float32(threshold+margin) }
	rule, _ := c.recipe.Tool(d.Tool).Rule(d.Class)
	switch {
	case d.kind == handedOn:
		return clears(c.recipe.ReportAt) && now.kind != handedOn
	case d.kind != defect:
		return false
	case d.Verdict == inspection.Fail && clears(rule.RejectAt):
		return now.Verdict != inspection.Fail
	}
	return clears(rule.ReviewAt) && !now.Called
}

func describeLoss(d detection, m *detection) string {
	if m == nil {
		return fmt.Sprintf("%s scores %.3f in float, and is not found", d.Class, d.Score)
	}
	return fmt.Sprintf("%s scores %.3f in float, and now %.3f, which gives %s", d.Class, d.Score, m.Score, m.Verdict)
}

// addOtherLosses covers the rules that compare no single score with a threshold, such as expect, max_count and
// min_ignored_score.
func (c *comparison) addOtherLosses(t *trial, j inspection.Judgement) {
	for _, d := range t.float.Called() {
		isSame := func(other inspection.Defect) bool {
			return other.Count != nil && other.Count.Class == d.Count.Class && other.Region == d.Region
		}
		if d.Count != nil && !slices.ContainsFunc(j.Called(), isSame) {
			c.losses = append(c.losses, loss{t.Name, "the wrong number of " + d.Count.Class + " is not found"})
			return
		}
	}
	if t.float.Verdict.StricterThan(j.Verdict) {
		c.losses = append(c.losses, loss{t.Name, fmt.Sprintf("%s becomes %s", t.float.Verdict, j.Verdict)})
	}
}

func (c *comparison) wrongImages() []string {
	names := slices.Clone(c.stopped)
	for _, l := range c.losses {
		names = append(names, l.image)
	}
	return names
}

// objection returns the reason to drop the candidate, or the zero Problem.
func (c *comparison) objection() inspection.Problem {
	name := c.recipe.Name
	if n := len(c.losses); n > 0 {
		first := c.losses[0]
		return inspection.Problemf("OPTIMIZE_LOSES_DEFECTS", "it loses %s under recipe %s (%s: %s)",
			countDefects(n), name, first.image, first.what).
			With("recipe", name).With("count", n).With("image", first.image)
	}
	if stopped := len(c.stopped); 100*stopped > maxStoppedPercent*c.good {
		return inspection.Problemf("OPTIMIZE_STOPS_GOOD",
			"it newly stops %d of %d good images under recipe %s, and at most %d %% may be",
			stopped, c.good, name, maxStoppedPercent).
			With("recipe", name).With("count", stopped).With("total", c.good).With("percent", maxStoppedPercent)
	}
	return inspection.Problem{}
}

func countDefects(n int) string {
	if n == 1 {
		return "a defect"
	}
	return fmt.Sprintf("%d defects", n)
}
