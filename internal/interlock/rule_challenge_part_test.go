package interlock

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestRuleChallengePart(t *testing.T) {
	testRule(t, "MASTER", []ruleCase{
		{
			name:   "a good master",
			change: func(e *evidence) { e.ChallengePart = RefuseIf(true) },
			want:   "take it off the line",
		},
		{
			name: "a defective master",
			change: func(e *evidence) {
				e.ChallengePart = RefuseIf(true)
				e.Run.Add(twoViews, "top", inspection.Fail)
			},
			want: "take it off the line",
		},
	})
}
