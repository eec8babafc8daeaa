package trace

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestNoWayBackIfRetentionHasDeletedTheFirstVisit(t *testing.T) {
	// The number of the failed run says whether the part had been at its station before.
	for ordinal, wantOpen := range map[int]bool{1: true, 2: false} {
		passed := &Run{Station: "final", Ordinal: 1, Order: RunOrder{Start: 1}}
		passed.Add(inspection.PartSpec{}, "", inspection.Pass)
		failed := &Run{Station: "aoi", Ordinal: ordinal, Order: RunOrder{Start: 2}}
		policy := FindingPolicy{RunsAt: func(run *Run) []*Run { return []*Run{run} }}
		if isOpen := !policy.reaches(passed, failed, inspection.FindingCalled, true); isOpen != wantOpen {
			t.Errorf("the only kept run at aoi is run %d: got a way back: %v, want %v", ordinal, isOpen, wantOpen)
		}
	}
}
