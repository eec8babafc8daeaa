package interlock

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestRuleContained(t *testing.T) {
	testRule(t, "IN_DOUBT", []ruleCase{
		{
			name:   "the frame is not judged yet",
			change: func(e *evidence) { e.Contained = Refuse("containment 7") },
			want:   "containment 7",
			veto:   Veto{Verdict: inspection.Review, Reason: inspection.ReasonFinding},
		},
	})
}
