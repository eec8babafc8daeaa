package interlock

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestRuleMasterPart(t *testing.T) {
	testRule(t, "MASTER", []ruleCase{
		{
			name:   "a good master",
			change: func(e *evidence) { e.Master = ObjectsIf(true) },
			want:   "take it off the line",
		},
		{
			name: "a defective master",
			change: func(e *evidence) {
				e.Master = ObjectsIf(true)
				e.Run.Add(twoViews, "top", inspection.Fail)
			},
			want: "take it off the line",
		},
	})
}
