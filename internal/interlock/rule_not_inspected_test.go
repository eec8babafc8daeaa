package interlock

import "testing"

func TestRuleNotInspected(t *testing.T) {
	testRule(t, "NOT_INSPECTED", []ruleCase{
		{
			name:   "the record has no run",
			change: func(e *evidence) { e.Facts = Facts{Setup: Clear(), NotInspected: RefuseIf(true)} },
			want: "the part was not inspected at this station: inspect it, or check that the serial was read " +
				"correctly",
		},
	})
}
