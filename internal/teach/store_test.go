package teach

import (
	"math"
	"strconv"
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
	got, err := SQLStore{s}.CountReviews(t.Context(), j.Recipe, j.Model)
	if err != nil {
		t.Fatal(err)
	}
	wantCalled := inspection.ReviewedFrames{Frames: 4, Good: 2, Defective: 1, Waiting: 1}
	wantPassed := inspection.ReviewedFrames{Frames: 6, Good: 1, Defective: 1, Waiting: 1}
	if got.Called != wantCalled || got.Passed != wantPassed {
		t.Errorf("got %+v and %+v, want %+v and %+v", got.Called, got.Passed, wantCalled, wantPassed)
	}
	// Reviews revealed one missed defect and one found defect. Extrapolate each to all parts:
	//   - missed: passed parts are sampled with probability 0.8, and 2 of the 4 samples were reviewed.
	//   - found: 3 of the 4 flagged parts were reviewed.
	const missed, found = 4.0 / 2 / 0.8, 4.0 / 3
	if math.Abs(got.Escapes.Value-missed/(missed+found)) > 1e-9 || got.Returned != 1 || got.EscapesAtLeast != 0.5 {
		t.Errorf("got %+v, want the weighted rate, one returned part, and at least 2 escapes of 4", got)
	}

	// Add one part with two runs of two images each. It must count as only one flagged part.
	for i, v := range []inspection.Verdict{inspection.Review, inspection.Pass, inspection.Review, inspection.Pass} {
		e := storetest.RunEntry(uint64(100+i), "A", strconv.Itoa(i/2), v)
		if err := s.Commit(t.Context(), []inspection.Entry{e}); err != nil {
			t.Fatal(err)
		}
	}
	got, err = SQLStore{s}.CountReviews(t.Context(), j.Recipe, j.Model)
	if err != nil || got.Called.Frames != wantCalled.Frames+1 || got.Passed != wantPassed {
		t.Errorf("got %+v and %+v, %v; want one more call", got.Called, got.Passed, err)
	}

	before := got.Called
	ejected := storetest.RunEntry(200, "B", "1", inspection.Fail)
	ejected.Judgement.EjectOnly = true
	if err := s.Commit(t.Context(), []inspection.Entry{ejected}); err != nil {
		t.Fatal(err)
	}
	got, err = SQLStore{s}.CountReviews(t.Context(), j.Recipe, j.Model)
	if before.Frames++; err != nil || got.Called != before || got.Escapes.Of != 0 {
		t.Errorf("got %+v, %v; want an ejected frame that neither waits nor is confirmed, and no rate", got, err)
	}
}

func TestReturnedPartsGiveOnlyALowerBound(t *testing.T) {
	failed := func(part int64, verdict inspection.Verdict, frames int) reviewGroup {
		return reviewGroup{
			verdict:   verdict,
			effective: inspection.Fail,
			source:    inspection.SourceOperator,
			labelled:  true,
			part:      part,
			frames:    frames,
		}
	}
	got := lineRatesOf([]reviewGroup{
		failed(1, inspection.Pass, 3), // These three PASS frames belong to a part whose fourth frame was flagged.
		failed(1, inspection.Review, 1),
		failed(2, inspection.Pass, 4),
	})
	if got.Returned != 1 || got.EscapesAtLeast != 0.5 || got.Escapes.Of != 0 {
		t.Errorf("got %+v, want one returned part of two, and an unknown rate", got)
	}
}
