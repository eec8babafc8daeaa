package interlock

import "testing"

func TestRulePendingFrame(t *testing.T) {
	testRule(t, "IN_DOUBT", []ruleCase{
		{
			name:   "an image is being judged",
			change: func(e *evidence) { e.pendingFrame = RefuseIf(true) },
			want:   "an image of the part is not recorded yet",
		},
	})
}
