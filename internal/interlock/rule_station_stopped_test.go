package interlock

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestRuleStationStopped(t *testing.T) {
	testRule(t, "STOPPED", []ruleCase{
		{
			name:   "a check has failed",
			change: func(e *evidence) { e.Stopped = Refuse("the check has failed") },
			want:   "the check has failed",
			veto:   Veto{Verdict: inspection.Undetermined, Reason: inspection.ReasonStationStopped},
		},
		{
			name: "the stop is named before the suspicion",
			change: func(e *evidence) {
				e.Stopped = Refuse("the check has failed")
				e.Suspect = RefuseIf(true)
			},
			want: "the check has failed",
			veto: Veto{Verdict: inspection.Undetermined, Reason: inspection.ReasonStationStopped},
		},
	})
}
