package learn

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func TestCountReviews(t *testing.T) { testCountReviews(t, storetest.Open(t, t.TempDir())) }

func TestIntegrationCountReviews(t *testing.T) {
	testCountReviews(t, storetest.OpenShared(t, pgtest.Database(t), "a"))
}

func testCountReviews(t *testing.T, s *store.Store) {
	storetest.RecordSpotChecks(t, s)
	j := storetest.Entry(1, inspection.Pass).Judgement
	called, passed, err := SQLStore{s}.CountReviews(t.Context(), j.Recipe, j.Model)
	if err != nil {
		t.Fatal(err)
	}
	wantCalled := inspection.ReviewedFrames{Frames: 4, Good: 2, Defective: 1, Waiting: 1}
	wantPassed := inspection.ReviewedFrames{Frames: 6, Good: 1, Defective: 1, Waiting: 1}
	if called != wantCalled || passed != wantPassed {
		t.Errorf("got %+v and %+v, want %+v and %+v", called, passed, wantCalled, wantPassed)
	}
}
