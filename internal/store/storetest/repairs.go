package storetest

import (
	"errors"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// TakenNow gives an entry a capture time later than anything that the stores have recorded. All the stores must use the
// same database.
func TakenNow(e inspection.Entry, stores ...Store) inspection.Entry {
	var at inspection.Instant
	for _, s := range stores {
		at = max(at, s.CaptureTime(inspection.Capture{Received: time.Now()}).Latest+1)
	}
	// The stores' clocks can differ by one database round trip, so wait until each has reached the chosen capture time.
	for _, s := range stores {
		<-time.After(at.Sub(s.Now()))
	}
	e.At = inspection.CaptureTime{
		Earliest: at,
		Latest:   at,
		Taken:    at,
		Received: at,
	}
	return e
}

func takenAfter(s Store, sh shot) inspection.Entry { return TakenNow(inPart(sh), s) }

// repairs checks that a repair is recorded at the station where the part failed, and triggers a notification. The part
// must pass only after it is both repaired and inspected again.
func repairs(t *testing.T, s Store) {
	failed := takenAfter(s, shot{
		station: "S1",
		serial:  "A",
		run:     "1",
		view:    "top",
		verdict: inspection.Fail,
	})
	commit(t, s, failed, takenAfter(s, shot{
		station: "S2",
		serial:  "A",
		run:     "1",
		verdict: inspection.Pass,
	}))
	for _, run := range []string{"2", "3"} {
		commit(t, s, takenAfter(s, shot{
			station: "S1",
			serial:  "A",
			run:     run,
			view:    "top",
			verdict: inspection.Pass,
		}))
	}
	before := latest(t, s, "S1", "A")
	if unresolved := before.UnresolvedFindings(); before.Verdict != inspection.Fail || len(unresolved) != 1 ||
		unresolved[0].FoundIn != failed.Key.ID() {
		t.Fatalf("without a repair: got %s with %+v, want the FAIL of run 1", before.Verdict, unresolved)
	}

	repair := trace.Repair{
		ID:     "R1",
		Serial: "A",
		By:     "Li",
		Code:   "RESOLDER",
		Note:   "U7",
	}
	for _, isRepeat := range []bool{false, true} {
		got, err := s.Repair(t.Context(), repair)
		runs := got.Runs
		if err != nil || len(runs) != 1 || runs[0].ID != before.ID || len(runs[0].Repairs) != 1 {
			t.Fatalf("got %+v, %v; want one repair, with the last run at S1", runs, err)
		}
		if got.Repeated != isRepeat {
			t.Errorf("got the answer repeated: %v, want %v", got.Repeated, isRepeat)
		}
	}
	r := latest(t, s, "S1", "A")
	if r.Verdict != inspection.Fail || r.Event <= before.Event || r.Repairs[0].At.IsZero() {
		t.Errorf("after the repair: got %+v, want a FAIL with a dated repair and a new event", r)
	}
	commit(t, s, takenAfter(s, shot{
		station: "S1",
		serial:  "A",
		run:     "4",
		view:    "top",
		verdict: inspection.Pass,
	}))
	if r := latest(t, s, "S1", "A"); r.Verdict != inspection.Pass || len(r.Repairs) != 1 || r.Retested() {
		t.Errorf("after the retest: got %+v, want a PASS that names the repair", r)
	}
	refusedRepairs(t, s, repair)
}

// refusedRepairs checks that invalid repairs are refused. The argument `repair` must be a repair that is already
// recorded.
func refusedRepairs(t *testing.T, s Store, repair trace.Repair) {
	for want, r := range map[error]trace.Repair{
		inspection.ErrExists:   {ID: "R1", Serial: "A", By: "Bo"},
		inspection.ErrNotFound: {Serial: "A", Station: "S3", By: "Li"},
		inspection.ErrInvalid:  {Serial: "A"},
	} {
		if _, err := s.Repair(t.Context(), r); !errors.Is(err, want) {
			t.Errorf("%+v: got %v, want %v", r, err, want)
		}
	}
	repair.Lines = []string{"L2"}
	if _, err := s.Repair(t.Context(), repair); !errors.Is(err, inspection.ErrNotFound) {
		t.Errorf("for another line: got %v, want ErrNotFound", err)
	}
}
