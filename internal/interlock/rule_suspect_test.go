package interlock

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

func TestRuleSuspect(t *testing.T) {
	testRule(t, "SUSPECT", []ruleCase{
		{
			name:   "a good part",
			change: func(e *evidence) { e.Suspect = RefuseIf(true) },
			want:   "hold or free it",
			veto:   Veto{Verdict: inspection.Undetermined, Reason: inspection.ReasonSuspect},
		},
		{
			name:   "at another station",
			change: func(e *evidence) { e.Suspect = RefuseFor(&trace.Run{Line: "l", Station: "aoi", Recipe: "top"}) },
			want:   `the station l/aoi (product "top") failed its next challenge`,
			veto:   Veto{Verdict: inspection.Undetermined, Reason: inspection.ReasonSuspect},
		},
		{
			name: "a part without a serial",
			change: func(e *evidence) {
				e.Suspect = RefuseIf(true)
				e.Run.Serial = ""
			},
			want: "hold or free it",
			veto: Veto{Verdict: inspection.Undetermined, Reason: inspection.ReasonSuspect},
		},
		{
			name: "the camera is told a known defect first",
			change: func(e *evidence) {
				e.Suspect = RefuseIf(true)
				inherit(e, inspection.FindingCalled)
			},
			want: "hold or free it",
			veto: Veto{Verdict: inspection.Fail, Reason: inspection.ReasonFinding},
		},
	})
}
