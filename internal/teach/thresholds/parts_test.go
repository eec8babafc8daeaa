package thresholds

import (
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

func TestARetestIsNoFurtherPart(t *testing.T) {
	r := newRescorer(&inspection.Recipe{})
	var runs []scoredRun
	for _, p := range []trace.Run{ // the newest first
		{ID: "retest", Serial: "A"},
		{ID: "first", Serial: "A"},
		{ID: "pallet 2", Serial: "P", Carrier: true},
		{ID: "pallet 1", Serial: "P", Carrier: true},
	} {
		runs = append(runs, r.scoreRun([]string{"a"}, p, inspection.TruthUndecided, nil))
	}
	samples, _ := oncePerPart(runs, 0)
	if len(samples) != 3 || slices.ContainsFunc(samples, func(s sample) bool { return s.ID == "retest" }) {
		t.Errorf("got %+v, want all runs but the retest", samples)
	}
}
