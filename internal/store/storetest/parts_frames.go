package storetest

import (
	"fmt"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// partsWithFrames tests EachRun with enough parts to span several pages and batches.
func partsWithFrames(t *testing.T, s Store) {
	const parts = 205
	var entries []inspection.Entry
	for i := range uint64(2 * parts) {
		e := Entry(i+1, inspection.Fail)
		e.Frame.Serial = fmt.Sprint("S", i/2)
		e.Frame.RunID = fmt.Sprint("R", i/2)
		e.Frame.View = fmt.Sprint("V", i%2)
		entries = append(entries, e)
	}
	commit(t, s, entries...)
	left := parts
	err := s.EachRun(
		t.Context(),
		trace.RunQuery{Recipe: "board"},
		func(run trace.Run, frames []inspection.Result) bool {
			left--
			want := fmt.Sprint("S", left)
			if run.Serial != want || len(frames) != 2 || frames[1].Frame.Serial != want ||
				len(frames[0].Primary().Defects) != 2 {
				t.Fatalf("got %s with %+v, want %s with two frames", run.Serial, frames, want)
			}
			return left > 1
		},
	)
	if err != nil || left != 1 {
		t.Errorf("%d parts were not visited, %v; want 1", left, err)
	}
}
