package interlock

import "testing"

func TestRuleLostEvidence(t *testing.T) {
	testRule(t, "IN_DOUBT", []ruleCase{
		{
			name:   "a lost rejection",
			change: func(e *evidence) { e.LostEvidence = Refuse("it is lost") },
			want:   "it is lost: check the part",
		},
	})
}
