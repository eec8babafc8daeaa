package learn

import (
	"cmp"
	"slices"

	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
)

// comparison is all that is known before a candidate is trained.
type comparison struct {
	plan *plan
	line lineSample
	// known are the confirmed defects, and the kept defective images whose frame is gone or that never had one.
	known    []frame
	active   calls    // on known and plan.heldOut
	classes  []string // that the active version names
	regraded bool
	lifted   float64 // see product.lifted
	tiled    bool    // the worker cannot score whole frames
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

// at rules on a draft by its cross-validation at a threshold, by its scores of the line, and by its calls in the
// replays. A replay cannot replace cross-validation: the draft has learned the held-out frames.
func (c *comparison) at(d worker.Draft, threshold float64, candidate calls) (r Report) {
	folds := callsAt(outOfFold(d.Validation), threshold)
	goodParts := c.tally(c.plan.heldOut, good, folds)
	badParts := c.tally(c.plan.heldOut, defective, folds)
	known := c.tally(c.known, defective, candidate)
	r.HeldOut = FrameCounts{Good: goodParts.frames, Defective: badParts.frames}
	r.Confirmed = known.frames
	r.Lost = known.lost
	score := func(called func(tally) int) VersionScore {
		return VersionScore{
			FalseCalls: called(goodParts),
			Missed:     badParts.frames - called(badParts),
			Found:      called(known),
		}
	}
	r.Active = score(func(t tally) int { return t.byActive })
	r.Candidate = score(func(t tally) int { return t.byCandidate })
	c.describeLine(&r, d, threshold, candidate)
	r.Outcome = c.outcome(&r, c.extends(d), len(badParts.lost) > 0)
	return r
}

// describeLine adds how both versions judge the line's latest parts.
func (c *comparison) describeLine(r *Report, d worker.Draft, threshold float64, candidate calls) {
	s := c.score(d)
	r.ReviewShare = cmp.Or(c.line.stated, teach.DefaultReviewShare)
	if s.fromLine {
		r.ReviewShare = c.line.share()
		r.LineParts = len(s.line)
	}
	r.Active.CallRate, _, r.Active.Parts = c.line.callRates()
	r.Candidate.Parts = len(s.line)
	r.Candidate.CallRate = min(float64(countFrom(s.line, threshold))/float64(max(len(s.line), 1))/s.coverage, 1)
	for _, f := range s.passed {
		if _, scored := d.Scores[f.Key()]; scored || candidate[f.Key()].judged {
			r.Passed++
		}
		if c.active[f.Key()].called {
			r.Active.PassedCalled++
		}
		if candidate[f.Key()].called {
			r.Candidate.PassedCalled++
		}
	}
	if c.tiled && r.Passed > 0 { // only the replay has judged whole frames
		r.Candidate.Parts = r.Passed
		r.Candidate.CallRate = float64(r.Candidate.PassedCalled) / float64(r.Passed)
	}
}

// gains reports whether a candidate makes fewer errors, and whether it is nearer to the review share. It does neither
// if it calls more of the line than both that share and the active version: else calling every part would win.
func (c *comparison) gains(r *Report) (better, recalibrated bool) {
	a := r.Active
	b := r.Candidate
	if b.CallRate > max(r.ReviewShare+c.line.tolerance(b.Parts), a.CallRate) {
		return false, false
	}
	better = b.Missed < a.Missed || b.FalseCalls+b.Missed < a.FalseCalls+a.Missed
	return better, r.LineParts > 0 && float64(c.line.drift())*(a.CallRate-b.CallRate) > 0
}

// extends reports whether a draft has something that a person asked for: a grade, a file, or the name of a class.
func (c *comparison) extends(d worker.Draft) bool {
	return c.regraded ||
		slices.ContainsFunc(d.Classes, func(class string) bool { return !slices.Contains(c.classes, class) }) ||
		slices.ContainsFunc(c.plan.add, func(f frame) bool { return f.file != "" && d.Skipped[f.Key()] == "" })
}

// outcome rules on a report. missesOthers means that a held-out defect is missed by the candidate alone.
func (c *comparison) outcome(r *Report, extends, missesOthers bool) Outcome {
	better, recalibrated := c.gains(r)
	switch {
	case len(r.Lost) > 0: // finding other defects does not compensate
		return OutcomeLosesDefects
	case !better && !recalibrated && !extends && c.plan.retracted == 0:
		return OutcomeNotBetter
	case missesOthers:
		return OutcomeTradeOff
	case better:
		return OutcomeBetter
	case c.plan.retracted > 0:
		return OutcomeCorrected
	case recalibrated:
		return OutcomeRecalibrated
	}
	return OutcomeExtended
}
