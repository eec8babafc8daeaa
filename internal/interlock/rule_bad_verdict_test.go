package interlock

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestRuleBadVerdict(t *testing.T) {
	testRule(t, "VERDICT", []ruleCase{
		{
			name:   "a failed view is named before a missing one",
			change: func(e *evidence) { e.Run = runOf(inspection.Fail) },
			want:   "the part is FAIL: view top is FAIL: measure it again",
		},
		{
			name:   "a view needs review",
			change: func(e *evidence) { e.Run = runOf(inspection.Pass, inspection.Review) },
			want:   "the part is REVIEW: view bottom is REVIEW: measure it again",
		},
		{
			name:   "only the verdict of the run is bad",
			change: func(e *evidence) { e.Run.Verdict = inspection.Undetermined },
			want:   "the part is UNDETERMINED: measure it again",
		},
	})
}
