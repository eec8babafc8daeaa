package interlock

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestRuleOtherProduct(t *testing.T) {
	testRule(t, "SERIAL", []ruleCase{
		{
			name:   "a second product",
			change: func(e *evidence) { e.Run.Order.SecondProduct = inspection.ProductID{} },
			want:   "parts.serials_per_product",
			veto:   Veto{Verdict: inspection.Undetermined, Reason: inspection.ReasonSerialConflict},
		},
		{
			name: "a carrier has no veto",
			change: func(e *evidence) {
				e.Run.Order.SecondProduct = inspection.ProductID{}
				e.Run.Carrier = true
			},
			want: "parts.serials_per_product",
		},
	})
}
