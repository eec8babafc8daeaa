package interlock

import "testing"

func TestRulePendingRequest(t *testing.T) {
	testRule(t, "IN_DOUBT", []ruleCase{
		{
			name:   "the part has come back",
			change: func(e *evidence) { e.pendingRequest = RefuseIf(true) },
			want:   "outcome of a request",
		},
	})
}
