package store_test

import (
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func TestListedMeasurementsFollowNewPartsAndDecisions(t *testing.T) {
	s := openWith(t, store.Config{}, nil)
	classify := func(seq uint64, serial string) inspection.ResultID {
		e := storetest.RunEntry(seq, serial, serial, inspection.Fail)
		e.Judgement.Defects = []inspection.Defect{{ID: 1, Class: "bent", Called: true, Verdict: inspection.Fail}}
		e.Judgement.Regions = []inspection.RegionResult{{
			Name:    "pin",
			Verdict: inspection.Fail,
			Values:  []inspection.Value{{Name: inspection.ValueClass, Text: "bent"}},
		}}
		record(t, s, e)
		return e.Key.ID()
	}
	expect := func(want ...string) {
		t.Helper()
		if got := listMeasurements(t, s, 10); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	bent := "bent" + inspection.ValueClass

	first := classify(1, "A")
	expect(bent)
	classify(2, "B")
	expect(bent, bent)
	falseCall := inspection.Disposition{ID: "d", Kind: inspection.FalseCall, DefectID: 1, Operator: "op"}
	_, err := s.Dispose(t.Context(), first, falseCall)
	noError(t, err)
	expect(bent, inspection.ClassNone+inspection.ValueClass, "bent"+inspection.ValueAutomaticClass)
}
