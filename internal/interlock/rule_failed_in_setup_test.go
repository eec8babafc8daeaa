package interlock

import (
	"testing"

	"github.com/assay-vision/assay/inspection/trace"
)

func TestRuleFailedInSetup(t *testing.T) {
	testRule(t, "OLD", []ruleCase{
		{
			name:   "a defect after the run",
			change: func(e *evidence) { e.Run.Withdraw(5) },
			want:   "had a defect in setup mode",
		},
		{
			name: "a defect before the run",
			change: func(e *evidence) {
				e.Run.Order.AddSource(trace.RunSource{Earliest: 9})
				e.Run.Withdraw(5)
			},
		},
	})
}
