package interlock

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestRuleFindings(t *testing.T) {
	testRule(t, "VERDICT", []ruleCase{
		{
			name:   "a defect in an earlier run",
			change: func(e *evidence) { inherit(e, inspection.FindingCalled) },
			want:   "has a defect: decide it on the review page, or record its repair",
			veto:   Veto{Verdict: inspection.Fail, Reason: inspection.ReasonFinding},
		},
		{
			name: "a defect at another station",
			change: func(e *evidence) {
				f := inherit(e, inspection.FindingCalled)
				f.Line = "line-1"
				f.Station = "aoi"
				f.Serial = e.Run.Serial
				f.Recipe = "top"
			},
			want: `run 1 at line-1/aoi (product "top") has a defect: decide it on the review page, or record ` +
				"its repair with 'assay parts repair' and then measure it again there; if that was another part with " +
				"the same serial, set parts.serials_per_product",
			veto: Veto{Verdict: inspection.Fail, Reason: inspection.ReasonFinding},
		},
		{
			name:   "an operator's rejection",
			change: func(e *evidence) { inherit(e, inspection.FindingBad) },
			want:   "an operator marked run 1 as bad: record its repair",
			veto:   Veto{Verdict: inspection.Fail, Reason: inspection.ReasonFinding},
		},
		{
			name: "a hold is harder to clear than a defect",
			change: func(e *evidence) {
				inherit(e, inspection.FindingCalled)
				inherit(e, inspection.FindingHeld)
			},
			want: "is on hold: decide it on the review page",
			veto: Veto{Verdict: inspection.Fail, Reason: inspection.ReasonFinding},
		},
		{
			name:   "a repair needs a new image",
			change: func(e *evidence) { inherit(e, inspection.FindingCalled).Repaired = true },
			want:   "a repair is recorded, so take a new image",
			veto:   Veto{Verdict: inspection.Fail, Reason: inspection.ReasonFinding},
		},
		{
			name:   "the camera does not wait for the other views",
			change: func(e *evidence) { inherit(e, inspection.FindingCalled).AwaitsViews = true },
			want:   "has a defect",
		},
		{
			name: "the repaired side has passed, and the other side is missing",
			change: func(e *evidence) {
				e.Run = runOf(inspection.Pass)
				f := inherit(e, inspection.FindingCalled)
				f.Repaired = true
				f.AwaitsViews = true
			},
			want: "so send the missing view bottom",
		},
	})
}
