package interlock

import "testing"

func TestRuleRequestedAgain(t *testing.T) {
	testRule(t, "IN_DOUBT", []ruleCase{
		{
			name:   "an open request",
			change: func(e *evidence) { e.RequestedAgain = RefuseIf(true) },
			want:   "requested again",
		},
	})
}
