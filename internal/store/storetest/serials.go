package storetest

import (
	"errors"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

func setSerial(t *testing.T, s Store, e inspection.Entry, serial string) trace.Run {
	t.Helper()
	run, err := s.SetSerial(t.Context(), e.Key.ID(), serial)
	if err != nil {
		t.Fatalf("the serial of frame %s is %s: %v", e.Key, serial, err)
	}
	return run
}

// laterSerials checks that SetSerial updates both the part and its frame, and refuses a second serial.
func laterSerials(t *testing.T, s Store) {
	alone := inPart(shot{station: "S1", verdict: inspection.Pass})
	commit(t, s, alone)
	before, err := s.GetRun(t.Context(), alone.Key.ID())
	if err != nil {
		t.Fatal(err)
	}
	if run := setSerial(t, s, alone, "A"); run.ID != before.ID || run.Serial != "A" || run.Event <= before.Event {
		t.Errorf("got %+v, want the same part with its serial, and consumers notified of it", run)
	}
	if run := setSerial(t, s, alone, "A"); run.Serial != "A" {
		t.Errorf("said again: got %+v", run)
	}
	if r := get(t, s, alone.Key); r.Frame.Serial != "A" {
		t.Errorf("the frame has serial %q, want A", r.Frame.Serial)
	}
	if _, err := s.SetSerial(t.Context(), alone.Key.ID(), "B"); !errors.Is(err, inspection.ErrExists) {
		t.Errorf("another serial: got %v, want ErrExists", err)
	}
	if _, err := s.SetSerial(t.Context(), Key(9_999_999).ID(), "B"); !errors.Is(err, inspection.ErrNotFound) {
		t.Errorf("no such frame: got %v, want ErrNotFound", err)
	}
}

// laterRuns checks that a frame joins the same run whether its serial is known on arrival or is assigned later.
func laterRuns(t *testing.T, s Store) {
	for name, c := range map[string]struct {
		// The frame `known` arrives with its serial. The frame `later` gets the serial through SetSerial.
		known, later shot
		frames, run  int
		verdict      inspection.Verdict // verdict is the part's expected final verdict.
	}{
		"a FAIL just before a PASS stays with the part": {
			shot{second: 5, verdict: inspection.Pass},
			shot{verdict: inspection.Fail},
			2, 1, inspection.Fail,
		},
		"a PASS just after a FAIL clears nothing": {
			shot{verdict: inspection.Fail},
			shot{second: 5, verdict: inspection.Pass},
			2, 1, inspection.Fail,
		},
		"a run id tells them apart": {
			shot{verdict: inspection.Fail},
			shot{run: "two", second: 5, verdict: inspection.Pass},
			1, 2, inspection.Fail,
		},
		"an older run counts no more": {
			shot{second: 60, verdict: inspection.Pass},
			shot{verdict: inspection.Undetermined},
			1, 2, inspection.Pass,
		},
		"an older FAIL stands": {
			shot{second: 60, verdict: inspection.Pass},
			shot{verdict: inspection.Fail},
			1, 2, inspection.Fail,
		},
		"a newer run counts": {
			shot{verdict: inspection.Pass},
			shot{second: 60, verdict: inspection.Fail},
			1, 2, inspection.Fail,
		},
		"a frame without a run id joins the run that it follows": {
			shot{second: 5, verdict: inspection.Pass},
			shot{run: "r", verdict: inspection.Fail},
			2, 1, inspection.Fail,
		},
	} {
		c.known.station = "S1"
		c.known.serial = name
		c.later.station = "S1"
		known := inPart(c.known)
		later := inPart(c.later)
		// Use another camera session, so that the store cannot order the two frames by their sequence numbers.
		later.Key.Session = "other"
		later.Frame.Key.Session = "other"
		commit(t, s, known, later)
		setSerial(t, s, later, name)
		r := latest(t, s, "S1", name)
		if r.Frames() != c.frames || r.Ordinal != c.run || r.Verdict != c.verdict || r.Replaced {
			t.Errorf("%s: got run %d with %s of %d frames, want run %d with %s of %d",
				name, r.Ordinal, r.Verdict, r.Frames(), c.run, c.verdict, c.frames)
		}
		page, err := s.ListRuns(t.Context(), trace.RunQuery{Serial: name})
		if err != nil || len(page.Runs) != 3-c.frames || len(page.Runs) == 2 && !page.Runs[1].Replaced {
			t.Errorf("%s: %d runs are listed, %v; want %d", name, len(page.Runs), err, 3-c.frames)
		}
		for _, e := range []inspection.Entry{known, later} {
			of, err := s.GetRun(t.Context(), e.Key.ID())
			hasFrame := func(v trace.ViewTally) bool { return slices.Contains(v.Results, e.Key.ID()) }
			if err != nil || !slices.ContainsFunc(of.Views, hasFrame) {
				t.Errorf("%s: frame %s finds part %+v, %v; want one that has it", name, e.Key, of, err)
			}
		}
	}
}

// serialsOfRuns checks that a serial set with SetSerial also applies to later frames with the same run id.
func serialsOfRuns(t *testing.T, s Store) {
	both := []string{"top", "bottom"}
	top := inPart(shot{
		station: "S1",
		run:     "r",
		view:    "top",
		views:   both,
		verdict: inspection.Pass,
	})
	commit(t, s, top)
	setSerial(t, s, top, "A")
	bottom := inPart(shot{
		station: "S1",
		run:     "r",
		view:    "bottom",
		views:   both,
		second:  20,
		verdict: inspection.Pass,
	})
	commit(t, s, bottom)
	if run := latest(t, s, "S1", "A"); !run.Complete || run.Verdict != inspection.Pass || run.Ordinal != 1 {
		t.Errorf("got %+v, want one complete run", run)
	}
	if r := get(t, s, bottom.Key); r.Frame.Serial != "A" {
		t.Errorf("the later frame has serial %q, want A", r.Frame.Serial)
	}
}

// partDispositions checks that one disposition can change a whole part's verdict, with a single notification. The
// disposition must not let a part pass while one of its images is missing.
func partDispositions(t *testing.T, s Store) {
	both := []string{"top", "bottom"}
	top := inPart(shot{
		station: "S1",
		serial:  "A",
		run:     "r",
		view:    "top",
		views:   both,
		verdict: inspection.Fail,
	})
	commit(t, s, top)
	good := inspection.Disposition{
		ID:       "1",
		Kind:     inspection.JudgedGood,
		Code:     "FC-7",
		Operator: "op",
	}
	dispose := func(d inspection.Disposition) (trace.Run, error) {
		return s.DisposePart(t.Context(), top.Key.ID(), d)
	}
	if run, err := dispose(good); err != nil || run.Verdict != inspection.Undetermined ||
		!slices.Equal(run.Missing(), []string{"bottom"}) {
		t.Errorf("half a part: got %s, missing %v, %v; want it UNDETERMINED without its bottom",
			run.Verdict, run.Missing(), err)
	}
	commit(t, s, inPart(shot{
		station: "S1",
		serial:  "A",
		run:     "r",
		view:    "bottom",
		second:  1,
		verdict: inspection.Fail,
	}))
	before := latest(t, s, "S1", "A")
	if before.Verdict != inspection.Fail {
		t.Errorf("a frame that came after the disposition: got %s, want FAIL", before.Verdict)
	}
	if run, err := dispose(good); err != nil || run.Verdict != inspection.Fail {
		t.Errorf("sent again after a frame that its author never saw: got %s, %v; want FAIL", run.Verdict, err)
	}
	good.ID = "both"
	good.Revision = before.Revision
	run, err := dispose(good)
	if err != nil || run.Verdict != inspection.Pass || run.Event <= before.Event {
		t.Errorf("both are there: got %s, %v; want PASS, and consumers notified", run.Verdict, err)
	}
	if r := get(t, s, top.Key); len(r.Dispositions) != 2 || r.Dispositions[0].Code != "FC-7" {
		t.Errorf("the first frame has dispositions %+v, want two, with their code", r.Dispositions)
	}
	page, err := s.RunsAfter(t.Context(), trace.RunChanges{After: "0", Events: true}, trace.RunQuery{})
	if err != nil || len(page.Runs) != 1 {
		t.Errorf("consumers are notified of %d states, %v; want 1", len(page.Runs), err)
	}
	withdrawal := inspection.Disposition{
		ID:       "2",
		Kind:     inspection.Withdrawn,
		Of:       "both",
		Operator: "op",
	}
	if run, err := dispose(withdrawal); err != nil || run.Verdict != inspection.Fail {
		t.Errorf("the disposition is withdrawn: got %s, %v; want FAIL", run.Verdict, err)
	}
	checkInvalidPartDispositions(t, s, top.Key.ID())
	checkNoDispositionOfAGap(t, s, good)
}

func checkInvalidPartDispositions(t *testing.T, s Store, id inspection.ResultID) {
	for _, d := range []inspection.Disposition{
		{
			ID:       "3",
			Kind:     inspection.FalseCall,
			DefectID: 1,
			Operator: "op",
		},
		{
			ID:       "3",
			Kind:     inspection.Withdrawn,
			Of:       "none",
			Operator: "op",
		},
		{ID: "3", Kind: inspection.JudgedGood},
	} {
		if _, err := s.DisposePart(t.Context(), id, d); !errors.Is(err, inspection.ErrInvalid) {
			t.Errorf("%+v: got %v, want ErrInvalid", d, err)
		}
	}
}

func checkNoDispositionOfAGap(t *testing.T, s Store, good inspection.Disposition) {
	t.Helper()
	gap := Key(8_000_000)
	commit(t, s, inspection.Entry{
		Key: gap,
		Gap: &inspection.Gap{
			Key:    gap,
			First:  gap.Seq,
			Last:   gap.Seq,
			Reason: "QUEUE_FULL",
			Serial: "LOST",
		},
	})
	if _, err := s.DisposePart(t.Context(), gap.ID(), good); !errors.Is(err, inspection.ErrRefused) {
		t.Errorf("a part without any image: got %v, want ErrRefused", err)
	}
}
