package interlock

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestRuleCutOffNode(t *testing.T) {
	testRule(t, "IN_DOUBT", []ruleCase{
		{
			name:   "a node is away",
			change: func(e *evidence) { e.CutOffNode = Refuse("start node b") },
			want:   "start node b",
			veto:   Veto{Verdict: inspection.Undetermined, Reason: inspection.ReasonCutOff},
		},
		{
			name: "an objection is named before an unknown fact",
			change: func(e *evidence) {
				e.CutOffNode = Refuse("start node b")
				e.Restored = Fact{}
			},
			want: "start node b",
			veto: Veto{Verdict: inspection.Undetermined, Reason: inspection.ReasonCutOff},
		},
	})
}
