package interlock

import "testing"

func TestRuleOutdated(t *testing.T) {
	testRule(t, "IN_DOUBT", []ruleCase{
		{
			name:   "a replaced recipe",
			change: func(e *evidence) { e.Outdated = Refuse("revision 2") },
			want:   "revision 2",
		},
	})
}
