package learn

import (
	"slices"

	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
)

// maxCallRateRise is by how much the false-call rate may rise in order to miss fewer defects. Without a bound, a
// version that calls every part would win.
const maxCallRateRise = 0.05

// controlSet is a sample of passed frames, which operators never see. Decisions are mostly on called frames, so they
// alone cannot reveal a candidate that trades old false calls for new ones.
type controlSet struct {
	passed   []frame
	callRate float64 // of the active version, on its recent frames without a confirmed defect
	// falseCallRate is its share of the good frames. The decided calls say how many of the waiting ones are false.
	falseCallRate float64
}

// comparison is all that is known before a candidate is trained.
type comparison struct {
	plan    *plan
	control controlSet
	// known are the confirmed defects, and the kept defective images whose frame is gone or that never had one.
	known    []frame
	active   calls    // on known, plan.heldOut and control.passed
	classes  []string // that the active version names
	regraded bool
	carried  float64 // see carriedThreshold
}

func callAt(score, threshold float64) call {
	return call{judged: true, called: score >= threshold, score: score}
}

// callsAt returns the calls that scores would give at a threshold.
func callsAt(scores map[string]float64, threshold float64) calls {
	all := calls{}
	for key, score := range scores {
		all[key] = callAt(score, threshold)
	}
	return all
}

// outOfFold returns the scores of cross-validation.
func outOfFold(v teach.Validation) map[string]float64 {
	scores := map[string]float64{}
	for _, s := range v.Scores {
		scores[s.Name] = s.Score
	}
	return scores
}

// tally counts frames that both versions judged.
type tally struct {
	frames, byActive, byCandidate int
	lost                          []ImageLabel // called by the active version alone
}

func (c *comparison) tally(frames []frame, l label, candidate calls) (t tally) {
	for _, f := range frames {
		a := c.active[f.Key()]
		b := candidate[f.Key()]
		if f.label != l || !a.judged || !b.judged {
			continue
		}
		t.frames++
		if a.called {
			t.byActive++
		}
		if b.called {
			t.byCandidate++
		} else if a.called {
			t.lost = append(t.lost, f.imageLabel(b.score))
		}
	}
	return t
}

// predict is what the threshold's choice expects of the comparison. It knows only scores, and no recipe.
func (c *comparison) predict(d worker.Draft, threshold float64) Report {
	return c.at(d, threshold, callsAt(d.Scores, threshold))
}

// at rules on a draft by its cross-validation at a threshold, and by its calls on the known defects and the passed
// frames. A replay cannot replace cross-validation: the draft has learned the held-out frames.
func (c *comparison) at(d worker.Draft, threshold float64, candidate calls) (r Report) {
	folds := callsAt(outOfFold(d.Validation), threshold)
	goodParts := c.tally(c.plan.heldOut, good, folds)
	badParts := c.tally(c.plan.heldOut, defective, folds)
	known := c.tally(c.known, defective, candidate)
	passed := c.tally(c.control.passed, undecided, candidate)
	r.HeldOut = FrameCounts{Good: goodParts.frames, Defective: badParts.frames}
	r.Confirmed = known.frames
	r.Passed = passed.frames
	r.Lost = known.lost
	score := func(called func(tally) int) VersionScore {
		s := VersionScore{
			FalseCalls:   called(goodParts),
			Missed:       badParts.frames - called(badParts),
			Found:        called(known),
			PassedCalled: called(passed),
		}
		if passed.frames > 0 {
			remain := 1.0
			if goodParts.byActive > 0 {
				remain = min(float64(s.FalseCalls)/float64(goodParts.byActive), 1)
			}
			rate := c.control.callRate
			s.CallRate = rate*remain + (1-rate)*float64(s.PassedCalled)/float64(passed.frames)
		}
		return s
	}
	r.Active = score(func(t tally) int { return t.byActive })
	r.Candidate = score(func(t tally) int { return t.byCandidate })
	r.Outcome = c.outcome(&r, c.extends(d), len(badParts.lost) > 0)
	return r
}

// extends reports whether a draft has something that a person asked for: a grade, a file, or the name of a class.
func (c *comparison) extends(d worker.Draft) bool {
	return c.regraded ||
		slices.ContainsFunc(d.Classes, func(class string) bool { return !slices.Contains(c.classes, class) }) ||
		slices.ContainsFunc(c.plan.add, func(f frame) bool { return f.file != "" && d.Skipped[f.Key()] == "" })
}

// outcome rules on a report. missesOthers means that a held-out defect is missed by the candidate alone.
func (c *comparison) outcome(r *Report, extends, missesOthers bool) Outcome {
	a := r.Active
	b := r.Candidate
	better := b.FalseCalls < a.FalseCalls && b.CallRate <= a.CallRate &&
		b.FalseCalls+b.Missed < a.FalseCalls+a.Missed ||
		b.Missed < a.Missed && b.FalseCalls <= a.FalseCalls && r.Passed > 0 && b.CallRate <= a.CallRate+maxCallRateRise
	switch {
	case len(r.Lost) > 0: // finding other defects does not compensate
		return OutcomeLosesDefects
	case !better && !extends && c.plan.retracted == 0:
		return OutcomeNotBetter
	case missesOthers:
		return OutcomeTradeOff
	case better:
		return OutcomeBetter
	case c.plan.retracted > 0:
		return OutcomeCorrected
	}
	return OutcomeExtended
}
