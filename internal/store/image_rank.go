package store

import (
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// isUnjudged computes the column "unjudged", which lets a frame's image be evicted early although the frame is in the
// review queue. It is true if the frame did not pass, but none of its judgements is evidence for a person to decide.
func isUnjudged(effective inspection.Verdict, js ...inspection.Judgement) bool {
	return effective != inspection.Pass && !slices.ContainsFunc(js, inspection.Judgement.IsEvidence)
}

// isUnjudged computes the column "unjudged" for a new result.
func (it *preparedEntry) isUnjudged(effective inspection.Verdict) bool {
	return it.Judgement == nil || isUnjudged(effective, *it.Judgement)
}
