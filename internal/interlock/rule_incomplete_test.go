package interlock

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

func TestRuleIncomplete(t *testing.T) {
	testRule(t, "INCOMPLETE", []ruleCase{
		{
			name:   "a view is missing",
			change: func(e *evidence) { e.Run = runOf(inspection.Pass) },
			want:   "the part is not complete: view bottom is missing: send it, or measure the part again",
		},
		{
			name:   "the zero value of a run",
			change: func(e *evidence) { e.Run = &trace.Run{} },
			want:   "wait for its images",
		},
	})
}
