package learn

import (
	"slices"

	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
)

// comparison contains the data needed to compare a newly trained model version (the candidate) with the active version.
// The data is gathered before training.
type comparison struct {
	plan *plan
	line lineSample
	// known lists the known defects on which the new model version is tested. They come from frames confirmed as
	// defective, and from earlier training images of bad parts.
	known []frame
	// active says, for each frame in `known` and plan.heldOut, whether the active model version flags it as defective.
	active   calls
	classes  []string // the active version's defect classes
	regraded bool
	// activeFiles contains the files of the active version, by path.
	activeFiles map[string][]byte
	// lifted is the lowest review threshold among the model's recipes, if all have been raised above the default.
	// Otherwise it is 0.
	lifted float64
	// tiled is true if a recipe cuts frames into tiles. The training process then cannot score whole frames.
	tiled bool
}

func callAt(score, threshold float64) call {
	return call{judged: true, called: score >= threshold, score: score}
}

// callsAt applies a threshold to each score. Scores that reach the threshold are flagged as defects (called).
func callsAt(scores map[string]float64, threshold float64) calls {
	all := calls{}
	for key, score := range scores {
		all[key] = callAt(score, threshold)
	}
	return all
}

// outOfFold returns the cross-validation scores, keyed by image name.
func outOfFold(v teach.Validation) map[string]float64 {
	scores := map[string]float64{}
	for _, s := range v.Scores {
		scores[s.Name] = s.Score
	}
	return scores
}

// tally compares the active and the new model version. It counts the frames that both judged, and how many of those
// each version flagged.
type tally struct {
	frames, byActive, byCandidate int
	// lost lists the frames that the active version flags but the new version passes.
	lost []ImageLabel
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

// at compares the new model version with the active one, supposing that the new one used the given threshold. The
// report covers:
//   - training frames, using their cross-validation scores, since the new version has seen them
//   - known defects, using the new version's results in `candidate`
//   - recent production parts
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

// describeLine adds two rates to the report: the fraction of recent production parts flagged by the active model
// version, and by the new version.
func (c *comparison) describeLine(r *Report, d worker.Draft, threshold float64, candidate calls) {
	s := c.score(d)
	r.ReviewShare = s.reviewShare
	if s.fromLine {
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
	// Training yields no whole-frame scores for a tiled model. Estimate its CallRate instead from how many previously
	// passed frames it flags.
	if c.tiled && r.Passed > 0 {
		r.Candidate.Parts = r.Passed
		r.Candidate.CallRate = float64(r.Candidate.PassedCalled) / float64(r.Passed)
	}
}

// gains reports how the candidate model version improves on the active version:
//   - better: it misses fewer defects, or makes fewer errors in total.
//   - recalibrated: it moves CallRate, the share of parts flagged, towards the target r.ReviewShare.
//
// A model could avoid all misses by flagging every part. So both results are false if the candidate's CallRate exceeds
// both the target and the active version's CallRate.
func (c *comparison) gains(r *Report) (better, recalibrated bool) {
	a := r.Active
	b := r.Candidate
	if b.CallRate > max(r.ReviewShare+c.line.tolerance(b.Parts), a.CallRate) {
		return false, false
	}
	better = b.Missed < a.Missed || b.FalseCalls+b.Missed < a.FalseCalls+a.Missed
	return better, r.LineParts > 0 && float64(c.line.drift())*(a.CallRate-b.CallRate) > 0
}

// extends reports whether the new model version adds something that a user asked for: a different model type, an
// uploaded image or a new defect class.
func (c *comparison) extends(d worker.Draft) bool {
	return c.regraded ||
		slices.ContainsFunc(d.Classes, func(class string) bool { return !slices.Contains(c.classes, class) }) ||
		slices.ContainsFunc(c.plan.add, func(f frame) bool { return f.file != "" && d.Skipped[f.Key()] == "" })
}

// outcome decides whether the new model version should be proposed for activation, and why. The argument missesOthers
// is true if, in cross-validation, the new version misses a defect that the active version finds.
func (c *comparison) outcome(r *Report, extends, missesOthers bool) Outcome {
	better, recalibrated := c.gains(r)
	switch {
	case len(r.Lost) > 0: // No gain makes up for missing a confirmed defect that the active version finds.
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
