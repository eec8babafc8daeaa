package interlock

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

var otherProduct = rule{
	code:    RefusalSerial,
	problem: "PART_OTHER_PRODUCT",
	when:    "The serial already belongs to a part with another GTIN or part number.",
	remedy: "Give the part a serial of its own. If each product counts its own serials, set " +
		"`parts.serials_per_product`.",
	check: withCarrierHint(withRun(func(e evidence) Fact {
		if e.Run.Order.SecondProduct == nil {
			return Clear()
		}
		return refusef("serial %q is that of a part with %s, and this part has %s: "+
			"check its code, or set parts.serials_per_product if each product counts its own serials",
			e.Run.Serial, e.Run.Order.Product, e.Run.Order.SecondProduct)
	})),
	veto: func(run *trace.Run, why string) Veto {
		if !run.IdentifiesPart() {
			return Veto{}
		}
		return Veto{Verdict: inspection.Undetermined, Reason: inspection.ReasonSerialConflict, Detail: why}
	},
}
