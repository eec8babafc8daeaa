package interlock

import "testing"

func TestRuleUnreadSerial(t *testing.T) {
	testRule(t, "IN_DOUBT", []ruleCase{
		{
			name: "the announced text is no serial",
			change: func(e *evidence) {
				e.question.Serial = "NoRead"
				e.Run.Serial = ""
			},
			want: "\"NoRead\" stands for a code that was not read",
		},
		{
			name:   "the serial was bound since",
			change: func(e *evidence) { e.question.Serial = "NoRead" },
		},
		{
			name:   "no serial was announced",
			change: func(e *evidence) { e.Run.Serial = "" },
		},
	})
}
