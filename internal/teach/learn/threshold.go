package learn

import (
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/models"
)

const (
	// margin keeps a threshold away from the scores that it separates: the int8 graph scores slightly differently.
	margin = 0.02

	// These apply while defects are too few to weigh escapes. See raise.
	targetFalseCalls = 0.1
	minFalseCalls    = 10  // held out; fewer say too little about the line
	maxRaised        = 0.6 // 1.5 times the good images' distance, which also bounds a balanced threshold
)

// threshold is the worker.Chooser of a candidate. It starts from what training proposes, and goes down as far as
// needed to keep the defects that the active version finds. See docs/explanation/taught-models.md.
func (c *comparison) threshold(d worker.Draft) float64 {
	v := d.Validation
	start := teach.ProposedScore
	if !v.Balanced {
		start = c.raise(d)
	}
	floor := c.floor(v)
	lower := func(threshold float64, defects []frame, scores map[string]float64) float64 {
		for _, f := range defects {
			score, scored := scores[f.Key()]
			if f.label == defective && c.active[f.Key()].called && scored && score-margin > floor {
				threshold = min(threshold, score-margin)
			}
		}
		return threshold
	}
	keepsKnown := lower(start, c.known, d.Scores)
	folds := outOfFold(v)
	for _, s := range v.Contradicted { // one wrong label must not set the threshold
		delete(folds, s.Name)
	}
	keepsHeldOut := lower(keepsKnown, c.plan.heldOut, folds)

	before, _ := v.At(keepsKnown)
	after, _ := v.At(keepsHeldOut)
	switch {
	case float64(after-before) <= maxCallRateRise*float64(v.Good) && c.predict(d, keepsHeldOut).Outcome.Proposed():
		return keepsHeldOut
	case c.predict(d, keepsKnown).Outcome.Proposed():
		return keepsKnown
	}
	return start // so that the report names the defects that stand in the way
}

// raise returns the lowest threshold, from the one in force upwards, that calls targetFalseCalls of the line's good
// parts. It stays below each known defect that the threshold in force would call.
//
// Training cannot do this, because it takes its images for equals. Here the false calls stand for the good parts that
// the active version calls, and the spot checks and the control set for those that it passes.
func (c *comparison) raise(d worker.Draft) float64 {
	const step = 0.002
	folds := outOfFold(d.Validation)
	byActive := map[bool][]float64{} // the draft's scores of good parts, by whether the active version calls them
	sample := func(frames []frame, scores map[string]float64) {
		for _, f := range frames {
			active := c.active[f.Key()]
			if score, scored := scores[f.Key()]; f.label != defective && f.file == "" && active.judged && scored {
				byActive[active.called] = append(byActive[active.called], score)
			}
		}
	}
	sample(c.plan.heldOut, folds)
	sample(c.control.passed, d.Scores)
	called := byActive[true]
	passed := byActive[false]
	if len(called) < minFalseCalls {
		return c.carried
	}
	falseCalls := func(threshold float64) float64 {
		count := func(scores []float64) (n float64) {
			for _, score := range scores {
				if score >= threshold {
					n++
				}
			}
			return n
		}
		// The next false call counts as called, as in the rank ceil(0.9 (n + 1)) of a conformal quantile.
		share := c.control.falseCallRate
		return share*(count(called)+1)/float64(len(called)+1) + (1-share)*count(passed)/float64(max(len(passed), 1))
	}
	ceiling := maxRaised
	for _, f := range c.known {
		for _, score := range []float64{d.Scores[f.Key()], folds[f.Key()]} {
			if score >= c.carried {
				ceiling = min(ceiling, score-margin)
			}
		}
	}
	threshold := c.carried
	for threshold < ceiling && falseCalls(threshold) > targetFalseCalls {
		threshold = min(threshold+step, ceiling)
	}
	return threshold
}

// floor returns the score below which more than a quarter of the first version's good images would be called. Later
// images are no guide: most were added because they score high.
func (c *comparison) floor(v teach.Validation) float64 {
	folds := outOfFold(v)
	var scores []float64
	for _, im := range c.plan.kept {
		if score, scored := folds[im.File]; scored && !im.Defective() && !im.Added {
			scores = append(scores, score)
		}
	}
	if len(scores) == 0 {
		return teach.ProposedScore
	}
	slices.Sort(scores)
	return scores[(3*len(scores)-1)/4]
}

// carriedThreshold returns the threshold in force, on the scale that training gives a model with too few defects. That
// scale follows from the first images alone, so a threshold that was chosen earlier keeps its meaning.
func carriedThreshold(p product, base models.Training) float64 {
	inGraph := base.Threshold
	if inGraph == 0 {
		return teach.ProposedScore
	}
	const highest = 0.95
	inRecipes := highest
	for _, r := range p.recipes {
		for _, rule := range p.rules(r) {
			if !rule.Ignore {
				inRecipes = min(inRecipes, rule.ReviewAt)
			}
		}
	}
	// A score is d/(d+t), so the odds of the two thresholds multiply.
	both := inRecipes * inGraph
	return min(max(both/(both+(1-inRecipes)*(1-inGraph)), 1-highest), highest)
}

// rejectAt returns the lowest reject_at that fails no held-out good part, or inspection.NeverReject.
func rejectAt(v teach.Validation) float64 {
	at := teach.ProposedScore
	for _, s := range v.Scores {
		if !s.Defective {
			at = max(at, s.Score)
		}
	}
	at = math.Ceil((at+margin)*100-1e-6) / 100
	if _, below := v.At(at); !v.Balanced || below == v.Defective {
		return inspection.NeverReject
	}
	return at
}
