package trace

import (
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// maxOtherSerials limits how many serials of other parts are recorded for one run, in FindingHistory.OtherSerials.
const maxOtherSerials = 16

// NoteCodes records the product and the serials that were read from barcodes in one frame of the run. The judgement may
// be nil.
func (run *Run) NoteCodes(j *inspection.Judgement) {
	if j == nil || run.Carrier {
		return
	}
	run.noteProduct(j.ReadProduct())
	for _, serial := range j.ReadSerials() {
		run.addOtherSerial(serial)
	}
}

// addOtherSerial records that the run's images show a serial other than run.Serial. From then on, all of the run's
// findings, past and future, count against both serials.
func (run *Run) addOtherSerial(serial string) {
	if serial == run.Serial || slices.Contains(run.OtherSerials, serial) || len(run.OtherSerials) >= maxOtherSerials {
		return
	}
	run.OtherSerials = append(slices.Clip(run.OtherSerials), serial)
	for _, f := range slices.Clone(run.Findings) {
		if f.Serial == "" {
			f.Serial = serial
			run.changeFindings(f)
		}
	}
}

// BindSerial sets the serial number of the inspected part.
func (run *Run) BindSerial(serial string) {
	run.Serial = serial
	run.Findings = slices.DeleteFunc(run.Findings, func(f ViewFinding) bool { return f.Serial == serial })
}

func (run *Run) noteProduct(id inspection.ProductID) {
	if run.Order.Product.Contradicts(id) {
		run.Order.SecondProduct = id
		run.recompute()
		return
	}
	run.Order.Product = run.Order.Product.With(id)
}

// InheritProduct gives `run` the product ID of `other`, a run of the same serial, because a serial always keeps its
// first product. If the run's own barcodes name a different product, the conflict is recorded and `run` cannot pass.
func (run *Run) InheritProduct(other *Run) {
	own := run.Order.Product
	run.Order.Product = other.Order.Product
	run.noteProduct(own)
}

// ShownProduct returns the product ID from the part's barcodes. It prefers the ID read in this run to an ID inherited
// from another run of the same serial number.
func (run *Run) ShownProduct() inspection.ProductID {
	if run.Order.SecondProduct != nil {
		return run.Order.SecondProduct
	}
	return run.Order.Product
}

// SameProduct reports whether two runs may show the same product. It compares the product IDs from their barcodes, or
// their recipes if those IDs have no field in common.
func (run *Run) SameProduct(other *Run) bool {
	mine := run.ShownProduct()
	theirs := other.ShownProduct()
	for field := range mine {
		if _, ok := theirs[field]; ok {
			return !mine.Contradicts(theirs)
		}
	}
	return run.Recipe == "" || other.Recipe == "" || run.usesRecipe(other.Recipe) || other.usesRecipe(run.Recipe)
}

// usesRecipe reports whether the named recipe was used for any frame of this run.
func (run *Run) usesRecipe(name string) bool {
	return name == run.Recipe ||
		slices.ContainsFunc(run.Order.Sources, func(s RunSource) bool { return s.Recipe == name })
}

// IdentifiesPart reports whether run.Serial belongs to a production part, rather than to a reusable carrier or a
// challenge part.
func (run *Run) IdentifiesPart() bool {
	return run.Serial != "" && !run.Carrier && !run.IsChallengePart
}

// SameStation reports whether two runs took place at the same station.
func (run *Run) SameStation(other *Run) bool {
	return run.Line == other.Line && run.Station == other.Station
}
