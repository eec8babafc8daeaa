package interlock

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestRuleMixedParts(t *testing.T) {
	testRule(t, "SERIAL", []ruleCase{
		{
			name:   "two serials under one run id",
			change: func(e *evidence) { e.Run.Order.IDUse = inspection.RunIDMixed },
			want:   "images of two parts may be mixed",
		},
	})
}
