package interlock

import (
	"testing"

	"github.com/assay-vision/assay/inspection/trace"
)

func TestRuleMixedParts(t *testing.T) {
	testRule(t, "SERIAL", []ruleCase{
		{
			name:   "two serials under one run id",
			change: func(e *evidence) { e.Run.Order.IDUse = trace.RunIDMixed },
			want:   "images of two parts may be mixed",
		},
	})
}
