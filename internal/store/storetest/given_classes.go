package storetest

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

// givenClasses checks that the class which an operator gives to a region is read back, and decides the part.
func givenClasses(t *testing.T, s Store) {
	e := inPart(shot{station: "sort", serial: "A", run: "1", verdict: inspection.Fail})
	commit(t, s, e)
	given := inspection.Disposition{
		ID:          "d",
		Kind:        inspection.FalseCall,
		DefectID:    1,
		Class:       "red",
		ClassNumber: 7,
		Operator:    "Li",
	}
	for range 2 { // The second call is a retry.
		_, err := s.Dispose(t.Context(), e.Key.ID(), given)
		check(t, err)
	}
	found := all(t, s, inspection.Query{Serial: "A"})[0].Dispositions
	if len(found) != 1 || found[0].Class != "red" || found[0].ClassNumber != 7 {
		t.Errorf("got %+v, want the class red with the number 7", found)
	}
	if passing(t, s, "sort", "A") == nil {
		t.Error("the interlock refuses the part, although its class passes")
	}
}
