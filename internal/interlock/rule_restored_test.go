package interlock

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestRuleRestored(t *testing.T) {
	testRule(t, "RESTORED", []ruleCase{
		{
			name:   "a good run",
			change: func(e *evidence) { e.Restored = RefuseIf(true) },
			want:   "assay free",
		},
		{
			name: "a bad run",
			change: func(e *evidence) {
				e.Restored = RefuseIf(true)
				e.Run.Add(twoViews, "top", inspection.Fail)
			},
			want: "assay free",
		},
	})
}
