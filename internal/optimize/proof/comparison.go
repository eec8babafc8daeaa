package proof

import (
	"fmt"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// The limits that a candidate must keep under each recipe.
const (
	// margin is how far above its threshold a float score must be for its loss to count. Nearer to the threshold, the
	// camera's noise decides as much as the graph does.
	margin = 0.02
	// maxStoppedPercent limits the good images that only the candidate stops.
	maxStoppedPercent = 1
	// At most maxMovedPercent of the scores may change by more than maxMove.
	maxMove         = 0.05
	maxMovedPercent = 5
	// epsilon allows for scores being float32, so that a score of 0.52 is 0.02 above a threshold of 0.5.
	epsilon = 1e-6
)

// comparison sums up how one candidate differs from the float graph under one recipe.
type comparison struct {
	recipe *testedRecipe
	// losses describes each lost defect.
	losses        []loss
	good, stopped int
	// defects and objects are kept apart, so that many steady objects cannot hide the defects that move.
	defects, objects changes
}

type loss struct {
	image string
	what  string // what describes the defect in English.
}

// changes sums up the differences of some scores.
type changes struct {
	count, moved int
	largest      float64
}

func (c *changes) add(change float64) {
	c.count++
	c.largest = max(c.largest, change)
	if change > maxMove+epsilon {
		c.moved++
	}
}

// add compares the candidate's judgement of an image with the float graph's. An image that has calibrated the candidate
// cannot speak for it, but a defect that is lost even there still speaks against it.
func (c *comparison) add(t *trial, j inspection.Judgement) {
	if !t.Bad && !t.calibrates {
		if c.good++; j.Verdict != inspection.Pass {
			c.stopped++
		}
	}
	before := len(c.losses)
	float := c.recipe.detections(t.float)
	isExcused := false
	for i, m := range match(float, c.recipe.detections(j)) {
		d := float[i]
		if !d.matters(t.Bad) {
			continue
		}
		now := detection{}
		now.Verdict = inspection.Pass
		if m != nil {
			now = *m
		}
		if !t.calibrates && c.recipe.isOwn(d.Tool) {
			c.addChange(d, m)
		}
		if c.isLost(d, now) {
			c.losses = append(c.losses, loss{t.Name, describeLoss(d, m)})
		} else if d.kind == defect && d.Verdict.StricterThan(now.Verdict) {
			isExcused = true
		}
	}
	if t.Bad && len(c.losses) == before {
		c.addOtherLosses(t, j, isExcused)
	}
}

func (c *comparison) addChange(d detection, m *detection) {
	// A recipe lists nothing below report_at, so that is all that is known about a detection without a match.
	change := max(d.Score-c.recipe.ReportAt, 0)
	if m != nil {
		change = math.Abs(d.Score - m.Score)
	}
	if d.kind == defect {
		c.defects.add(change)
	} else {
		c.objects.add(change)
	}
}

// isLost reports whether the candidate falls short of a threshold that the float graph clears by the margin. A FAIL that
// becomes REVIEW is lost too, because the ejector may no longer fire. So is an object that is no longer checked.
func (c *comparison) isLost(d, now detection) bool {
	clears := func(threshold float64) bool { return d.Score >= threshold+margin-epsilon }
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
// min_ignored_score. A milder verdict is excused only if a defect within the margin explains it.
func (c *comparison) addOtherLosses(t *trial, j inspection.Judgement, isExcused bool) {
	for _, d := range t.float.Called() {
		isSame := func(other inspection.Defect) bool {
			return other.Count != nil && other.Count.Class == d.Count.Class && other.Region == d.Region
		}
		if d.Count != nil && !slices.ContainsFunc(j.Called(), isSame) {
			c.losses = append(c.losses, loss{t.Name, "the wrong number of " + d.Count.Class + " is not found"})
			return
		}
	}
	if t.float.Verdict.StricterThan(j.Verdict) && !isExcused {
		c.losses = append(c.losses, loss{t.Name, fmt.Sprintf("%s becomes %s", t.float.Verdict, j.Verdict)})
	}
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
	if 100*c.stopped > maxStoppedPercent*c.good {
		return inspection.Problemf("OPTIMIZE_STOPS_GOOD",
			"it newly stops %d of %d good images under recipe %s, and at most %d %% may be",
			c.stopped, c.good, name, maxStoppedPercent).
			With("recipe", name).With("count", c.stopped).With("total", c.good).With("percent", maxStoppedPercent)
	}
	for _, s := range []changes{c.defects, c.objects} {
		if 100*s.moved > maxMovedPercent*s.count {
			return inspection.Problemf("OPTIMIZE_MOVES_SCORES",
				"it moves %d of %d scores by more than %g under recipe %s, and at most %d %% may move so far",
				s.moved, s.count, maxMove, name, maxMovedPercent).
				With("recipe", name).With("count", s.moved).With("total", s.count).
				With("move", maxMove).With("percent", maxMovedPercent)
		}
	}
	return inspection.Problem{}
}

func countDefects(n int) string {
	if n == 1 {
		return "a defect"
	}
	return fmt.Sprintf("%d defects", n)
}
