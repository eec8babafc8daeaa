package learn

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestBulkDecisionsAreNotLabels(t *testing.T) {
	for _, kinds := range [][]inspection.DispositionKind{{"judged_good"}, {"judged_bad"}, {"inconclusive", "judged_good"}, {"false_call", "judged_bad"}} {
		r := decided("a", "", kinds...)
		r.Dispositions[len(kinds)-1].Bulk = "b"
		f := newFrame(r, nil)
		isScrapped := kinds[len(kinds)-1] == inspection.JudgedBad
		if isScrapped && f.label != disputed || !isScrapped && (f.label != undecided || f.usable) {
			t.Errorf(
				"%v, the last in bulk: got label %d, usable %t; want it kept from training",
				kinds,
				f.label,
				f.usable,
			)
		}
	}
}
