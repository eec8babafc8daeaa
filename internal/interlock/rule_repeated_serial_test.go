package interlock

import "testing"

func TestRuleRepeatedSerial(t *testing.T) {
	testRule(t, "SERIAL", []ruleCase{
		{
			name:   "too many runs",
			change: func(e *evidence) { e.Run.SerialInDoubt = true },
			want:   "many parts had the serial \"SN-1\"",
		},
		{
			name:   "an ordinary second run",
			change: func(e *evidence) { e.Run.Ordinal = 2 },
		},
	})
}
