package thresholds

import (
	"cmp"
	"math"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach"
)

func (s *Service) isTaught(r *inspection.Recipe, class string) bool {
	tool, _ := r.SplitClassKey(class)
	return s.deps.IsTaught != nil && s.deps.IsTaught(r.Tool(tool).Model)
}

// proposeByShare returns the proposal for a class of a taught model, or nil (ADR 0094). The review share sets its
// review_at, and each of the recipe's rules gets an equal part of that share. No defect of the line is independent, so
// none lifts it.
func proposeByShare(r *inspection.Recipe, rules int, c ClassScores, rated []ratedFrame) *Outcome {
	current := c.Current.Thresholds
	var good []float64
	highest := 1.0 // up to which each call stays, unless an operator has cleared it
	if c.WeakestConfirmed != nil {
		highest = below(c.WeakestConfirmed.Score)
	}
	for _, p := range c.Parts {
		score := max(p.Score, p.Floor, r.ReportAt)
		if p.Truth != inspection.TruthGood && float32(score) >= float32(current.ReviewAt) {
			highest = min(highest, below(score))
			score = current.ReviewAt
		}
		if (p.Truth == inspection.TruthGood || p.Truth == inspection.TruthUndecided) && len(good) < teach.LineParts {
			good = append(good, score)
		}
	}
	to := current
	if len(good) >= teach.MinLineParts {
		limit := teach.Threshold(good, nil, cmp.Or(r.ReviewShare, teach.LineReviewShare)/float64(rules))
		if limit > r.ReportAt { // else too few scores of this class were recorded to tell
			to.ReviewAt = min(max(math.Floor(limit*100+1e-6)/100, r.ReportAt), max(highest, current.ReviewAt))
		}
	} else if c.Proposal == nil {
		return nil
	}
	if c.Proposal != nil {
		to.RejectAt = c.Proposal.RejectAt
	}
	to.RejectAt = max(to.RejectAt, to.ReviewAt)
	proposal := outcome(c.Parts, current, to)
	proposal.rateEscapes(rated)
	return &proposal
}
