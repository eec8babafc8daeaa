package interlock

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestRuleSetupMode(t *testing.T) {
	testRule(t, "SETUP", []ruleCase{
		{
			name:   "a part that passed before",
			change: func(e *evidence) { e.Setup = RefuseIf(true) },
			want:   "let it go live",
			veto:   Veto{Verdict: inspection.Undetermined, Reason: inspection.ReasonSetup},
		},
		{
			name:   "a part without a run",
			change: func(e *evidence) { e.Facts = Facts{Setup: RefuseIf(true), NotInspected: RefuseIf(true)} },
			want:   "setup mode",
			veto:   Veto{Verdict: inspection.Undetermined, Reason: inspection.ReasonSetup},
		},
	})
}
