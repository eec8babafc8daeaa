package interlock

import "testing"

func TestRuleReplaced(t *testing.T) {
	testRule(t, "OLD", []ruleCase{
		{
			name:   "a good run that was replaced",
			change: func(e *evidence) { e.Run.Replaced = true },
			want:   "run 1 of the part was replaced",
		},
	})
}
