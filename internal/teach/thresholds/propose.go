package thresholds

import (
	"cmp"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/tally"
)

const (
	// margin is the minimum distance between a proposed threshold and the scores that it separates.
	margin = 0.02
	// minDefective is how many defective parts must be known before new thresholds are proposed.
	minDefective = 5
	// minToRaise is how many defective parts must be known before a higher review threshold is proposed. A small sample
	// is risky: a threshold that just catches n known defects misses the next with probability 1/(n+1).
	minToRaise = 30
	// maxFlaggedShare is the share of good parts that a taught model's proposal may flag in order to catch a bad part,
	// unless the recipe states a review share. Learning gives up at the same share.
	maxFlaggedShare = 0.25
)

// evidence contains the parts from which the thresholds of one class are judged and proposed.
type evidence struct {
	samples []sample
	rated   []ratedFrame
	// chosen lists the scores of the bad parts that a person has put into the collection. Unlike the defects from the
	// line, they were not selected by a model, so they show how low a defect can score.
	chosen []float64
}

// summarize reports on one class of the recipe, and proposes its thresholds. `weakest` may be nil.
func (s *Service) summarize(r *rescorer, class string, e evidence, weakest *inspection.ConfirmedDefect) ClassScores {
	out := ClassScores{Class: class, WeakestConfirmed: weakest}
	current := thresholdsOf(r.recipe, class)
	for _, one := range e.samples {
		out.Parts = append(out.Parts, one.ScoredPart)
	}
	out.Current = outcome(out.Parts, current, current)
	out.Current.rateEscapes(e.rated)
	to, ok := propose(e.samples, current, r.recipe.ReportAt)
	if s.isTaught(r.recipe, class) {
		// A share of the good parts cannot be measured on parts that were selected for their high scores.
		fair := ClassScores{Class: class, Current: out.Current, WeakestConfirmed: weakest}
		for _, one := range e.samples {
			if !one.selected {
				fair.Parts = append(fair.Parts, one.ScoredPart)
			}
		}
		byShare, hasShare := proposeByShare(r.recipe, len(r.classes), fair)
		to.ReviewAt = fitToChosen(r, fair, e.chosen, byShare, to.ReviewAt)
		to.RejectAt = max(to.RejectAt, to.ReviewAt)
		if current.RejectAt == current.ReviewAt { // Such a line has nobody who reviews.
			to.RejectAt = to.ReviewAt
		}
		ok = ok || hasShare
	}
	// A collection of only bad parts cannot show how many good parts a threshold would stop.
	if ok && len(e.chosen) < len(e.samples) {
		out.Proposal = new(outcome(out.Parts, current, to))
		out.Proposal.rateEscapes(e.rated)
	}
	return out
}

// fitToChosen corrects the review threshold `at` of a taught model by the scores of evidence.chosen. The threshold
// rises to `separating`, which is the result of propose, if enough bad parts were chosen. It falls to catch as many
// missed parts as the share of flagged good parts allows.
func fitToChosen(r *rescorer, c ClassScores, chosen []float64, at, separating float64) float64 {
	if len(chosen) < minDefective {
		return at
	}
	if c.WeakestConfirmed != nil {
		separating = min(separating, below(c.WeakestConfirmed.Score))
	}
	if len(chosen) >= minToRaise && separating > c.Current.ReviewAt {
		at = max(at, separating)
	}
	allowed := cmp.Or(r.recipe.ReviewShare, maxFlaggedShare) / float64(len(r.classes))
	for _, score := range slices.Sorted(slices.Values(chosen)) {
		lower := max(below(score), r.recipe.ReportAt)
		if lower <= score && score < at && flaggedShare(c.Parts, lower) <= allowed {
			return lower
		}
	}
	return at
}

// flaggedShare returns the share of the parts without a known defect that reach a threshold, or 1 if there are none.
func flaggedShare(parts []inspection.ScoredPart, at float64) float64 {
	var flagged, all float64
	for _, p := range parts {
		if p.Truth == inspection.TruthGood || p.Truth == inspection.TruthUndecided {
			all++
			if float32(p.Score) >= float32(at) || p.Floor > at {
				flagged++
			}
		}
	}
	if all == 0 {
		return 1
	}
	return flagged / all
}

// outcome counts the verdicts that the parts would have received with the thresholds `to`. The web console has a copy
// of this logic in web/src/console/thresholds/outcome.ts. Both copies are tested with testdata/outcomes.json.
func outcome(parts []inspection.ScoredPart, current, to inspection.Thresholds) Outcome {
	o := Outcome{Thresholds: to}
	count := func(n *int, is bool) {
		if is {
			*n++
		}
	}
	var mistakes tally.Counts
	for _, p := range parts {
		mistakes.Add(tally.OfScores(p, to))
		v := p.Verdict(to)
		good := p.Truth == inspection.TruthGood
		passes := v == inspection.Pass && to.ReviewAt >= p.Floor
		noLongerCalled := passes && p.Verdict(current) != inspection.Pass
		count(&o.Pass, passes)
		count(&o.Unknown, v == inspection.Pass && !passes)
		count(&o.Review, v == inspection.Review)
		count(&o.Fail, v == inspection.Fail)
		count(&o.FalseRejects, good && v == inspection.Fail)
		count(&o.Saved, good && noLongerCalled)
		count(&o.UndecidedReleased, p.Truth == inspection.TruthUndecided && noLongerCalled)
	}
	o.Missed = mistakes.Missed
	o.FalseCalls = mistakes.FalseCalls
	return o
}

// propose suggests new thresholds, following the rules in docs/how-to/learn.md#thresholds. The argument `lowest` is the
// lowest score that the recipe records (report_at).
func propose(samples []sample, current inspection.Thresholds, lowest float64) (to inspection.Thresholds, ok bool) {
	var good, defects []float64
	// weakest is the lowest score of a confirmed defect. lowestUndecided is the lowest score of a flagged part that
	// nobody has reviewed.
	weakest, lowestUndecided := 1.0, 1.0
	for _, s := range samples {
		switch {
		case s.Truth == inspection.TruthGood:
			good = append(good, s.Score)
		case s.DefectScore != inspection.NoScore && s.Truth != inspection.TruthOtherDefect:
			defects = append(defects, s.DefectScore)
			weakest = min(weakest, s.weakest)
		case s.Truth == inspection.TruthUndecided && float32(s.Score) >= float32(current.ReviewAt):
			lowestUndecided = min(lowestUndecided, s.Score)
		}
	}
	if len(defects) < minDefective {
		return current, false
	}
	to = current
	if weakest < current.ReviewAt {
		to.ReviewAt = max(below(weakest), lowest)
	} else if len(defects) >= minToRaise {
		limit := below(min(weakest, lowestUndecided))
		for _, score := range good {
			// Raise the review threshold just enough to let this good part pass.
			if score >= current.ReviewAt && score < limit {
				to.ReviewAt = max(to.ReviewAt, min(above(score), limit))
			}
		}
	}
	// Keep RejectAt at or above current.ReviewAt. Parts with lower scores have been passing without review, so there is
	// no evidence for failing them.
	to.RejectAt = max(to.ReviewAt, current.ReviewAt, proposeReject(good, defects, current.RejectAt))
	return to, true
}

func proposeReject(good, defects []float64, current float64) float64 {
	highestGood := slices.Max(append(good, inspection.NoScore))
	at := max(above(highestGood), below(slices.Min(defects)))
	if at > slices.Max(defects) {
		at = inspection.NeverReject
	}
	// If no good part fails at the current threshold, the threshold may be lowered but must not be raised.
	if current > highestGood {
		return min(at, current)
	}
	return at
}

// below returns score - margin, rounded down to hundredths. Its counterpart `above` adds the margin and rounds up. The
// term 1e-6 absorbs floating-point errors.
func below(score float64) float64 { return math.Floor((score-margin)*100+1e-6) / 100 }
func above(score float64) float64 { return math.Ceil((score+margin)*100-1e-6) / 100 }
