package thresholds

import (
	"cmp"
	"math"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/train"
)

func (s *Service) isTaught(r *inspection.Recipe, class string) bool {
	tool, _ := r.SplitClassKey(class)
	return s.deps.IsTaught != nil && s.deps.IsTaught(r.Tool(tool).Model)
}

// proposeByShare proposes the review threshold for one defect class of a model that Assay trained (ADR 0094). If there
// is too little data, it returns the current threshold and false.
//
// The review threshold is set from the scores of good parts. For example, if the recipe may flag 4 % of good parts and
// has two rules, this rule flags 2 %. Defects found in production never raise the threshold, because they represent
// only what the model already detects.
func proposeByShare(r *inspection.Recipe, rules int, c ClassScores) (reviewAt float64, ok bool) {
	current := c.Current.Thresholds
	var good []float64
	// highest is the upper bound for the proposed review threshold. It ensures that flagged parts stay flagged, unless
	// an operator has judged them good.
	highest := 1.0
	if c.WeakestConfirmed != nil {
		highest = below(c.WeakestConfirmed.Score)
	}
	for _, p := range c.Parts {
		score := max(p.Score, p.Floor, r.ReportAt)
		if p.Truth != inspection.TruthGood && float32(score) >= float32(current.ReviewAt) {
			highest = min(highest, below(score))
			score = current.ReviewAt
		}
		if (p.Truth == inspection.TruthGood || p.Truth == inspection.TruthUndecided) && len(good) < train.LineParts {
			good = append(good, score)
		}
	}
	if len(good) < train.MinLineParts {
		return current.ReviewAt, false
	}
	limit := train.Threshold(good, nil, cmp.Or(r.ReviewShare, train.LineReviewShare)/float64(rules))
	// Scores below ReportAt are not recorded, so the limit is meaningful only above that value.
	if limit <= r.ReportAt {
		return current.ReviewAt, true
	}
	return min(max(math.Floor(limit*100+1e-6)/100, r.ReportAt), max(highest, current.ReviewAt)), true
}
