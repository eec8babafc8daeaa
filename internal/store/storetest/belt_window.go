package storetest

import (
	"reflect"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// beltWindow checks that a result says where its part lay on a belt, and that the next result does not inherit that.
func beltWindow(t *testing.T, s Store) {
	entries := []inspection.Entry{Entry(1, inspection.Pass), Entry(2, inspection.Pass), Entry(3, inspection.Pass)}
	entries[1].Frame.Window = &inspection.BeltWindow{
		Part:      inspection.Box{X1: 8, Y1: 9, X2: 80, Y2: 81},
		Origin:    inspection.Point{X: -4, Y: 130},
		Cut:       true,
		VideoTime: 2080 * time.Millisecond,
	}
	check(t, s.Commit(t.Context(), entries))
	results := all(t, s, inspection.Query{})
	if len(results) != len(entries) {
		t.Fatalf("got %d results, want %d", len(results), len(entries))
	}
	for _, r := range results {
		if want := entries[r.Frame.Key.Seq-1].Frame.Window; !reflect.DeepEqual(r.Frame.Window, want) {
			t.Errorf("frame %d: got the window %+v, want %+v", r.Frame.Key.Seq, r.Frame.Window, want)
		}
	}
}
