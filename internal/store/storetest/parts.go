package storetest

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
)

// shot describes a test frame: its part, station, view, time and verdict.
type shot struct {
	station, serial, run, view string
	second                     int
	verdict                    inspection.Verdict
	views                      []string // views lists the views that the recipe requires an image of.
}

var shots uint64

// inPart builds the entry for the test frame that sh describes, with a unique frame key.
func inPart(sh shot) inspection.Entry {
	shots++
	e := Entry(shots, sh.verdict)
	e.Key.Station = sh.station
	e.Frame.Key.Station = sh.station
	e.Frame.Serial = sh.serial
	e.Frame.RunID = sh.run
	e.Frame.View = sh.view
	e.Received = epoch.Add(time.Duration(sh.second) * time.Second)
	e.Image.XXH128 = fmt.Sprintf("%032x", shots)
	e.Part = inspection.PartSpec{Views: sh.views, Timeout: 30 * time.Second}
	return e
}

func latest(t *testing.T, s Store, station, serial string) trace.Run {
	t.Helper()
	run, err := interlocktest.DecidingRun(t.Context(), s, "L1", station, serial)
	if err != nil {
		t.Fatalf("latest run of %s at %s: %v", serial, station, err)
	}
	return run
}

// partsOfStations checks that passing a second station does not clear a FAIL at the first, and that the FAIL counts at
// both.
func partsOfStations(t *testing.T, s Store) {
	commit(t, s, inPart(shot{station: "S1", serial: "A", run: "r1", verdict: inspection.Fail}))
	next := inPart(shot{station: "S2", serial: "A", run: "r2", second: 60, verdict: inspection.Pass})
	next.Frame.Recipe = "final"
	next.Judgement.Recipe.Name = "final"
	commit(t, s, next)
	for station, own := range map[string]inspection.Verdict{"S1": inspection.Fail, "S2": inspection.Pass} {
		run := latest(t, s, station, "A")
		d, _ := interlocktest.Ask(t.Context(), s, "L1", station, "A")
		if run.Verdict != inspection.Fail || run.OwnVerdict() != own || d.Allowed() {
			t.Errorf("%s: got %s, its own %s and yes: %v; want FAIL and its own %s",
				station, run.Verdict, run.OwnVerdict(), d.Allowed(), own)
		}
	}
	if _, err := interlocktest.DecidingRun(t.Context(), s, "L1", "S3", "A"); !errors.Is(err, inspection.ErrNotFound) {
		t.Errorf("station 3: got %v, want ErrNotFound", err)
	}
}

func runsOfParts(t *testing.T, s Store) {
	both := []string{"top", "bottom"}
	type state struct {
		Run               int
		Verdict           inspection.Verdict
		Complete, Replace bool
		Frames            int
	}
	for name, c := range map[string]struct {
		shots []shot
		want  []state // want lists the part's expected runs, newest first.
	}{
		"a double trigger does not wash a FAIL away": {
			[]shot{{verdict: inspection.Fail}, {second: 1, verdict: inspection.Pass}},
			[]state{{1, inspection.Fail, true, false, 2}},
		},
		"a later run inherits the FAIL": {
			[]shot{{verdict: inspection.Fail}, {second: 30, verdict: inspection.Pass}},
			[]state{{2, inspection.Fail, true, false, 1}, {1, inspection.Fail, true, true, 1}},
		},
		"measured again sooner under a run id": {
			[]shot{{run: "1", verdict: inspection.Fail}, {run: "2", second: 1, verdict: inspection.Pass}},
			[]state{{2, inspection.Fail, true, false, 1}, {1, inspection.Fail, true, true, 1}},
		},
		"a frame without a run id joins the named run": {
			[]shot{{run: "1", verdict: inspection.Pass}, {second: 1, verdict: inspection.Fail}},
			[]state{{1, inspection.Fail, true, false, 2}},
		},
		"views complete a part": {
			[]shot{{view: "bottom", views: both, verdict: inspection.Pass}, {
				view:    "top",
				views:   both,
				second:  2,
				verdict: inspection.Review,
			}},
			[]state{{1, inspection.Review, true, false, 2}},
		},
		"a view is missing": {
			[]shot{{view: "top", views: both, verdict: inspection.Pass}},
			[]state{{1, inspection.Undetermined, false, false, 1}},
		},
		"a late good view of the earlier run does not bring it back": {
			[]shot{
				{run: "1", view: "top", views: both, verdict: inspection.Pass},
				{run: "2", second: 1, verdict: inspection.Fail},
				{run: "1", view: "bottom", second: 2, verdict: inspection.Pass},
			},
			[]state{{2, inspection.Fail, true, false, 1}, {1, inspection.Pass, true, true, 2}},
		},
	} {
		serial := name
		for _, sh := range c.shots {
			sh.station = "S1"
			sh.serial = serial
			commit(t, s, inPart(sh))
		}
		page, err := s.ListRuns(t.Context(), trace.RunQuery{Serial: serial})
		if err != nil {
			t.Fatal(err)
		}
		var got []state
		for _, run := range page.Runs {
			got = append(got, state{run.Ordinal, run.Verdict, run.Complete, run.Replaced, run.Frames()})
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// partOrder delivers two runs of a part in reverse order. It checks that the newer run still determines the verdict.
func partOrder(t *testing.T, s Store) {
	first := inPart(shot{
		station: "S1",
		serial:  "A",
		run:     "1",
		second:  2,
		verdict: inspection.Pass,
	})
	second := inPart(shot{
		station: "S1",
		serial:  "A",
		run:     "2",
		second:  1,
		verdict: inspection.Fail,
	})
	commit(t, s, second)
	commit(t, s, first)
	if run := latest(t, s, "S1", "A"); run.Verdict != inspection.Fail || run.Ordinal != 2 {
		t.Errorf("got run %d with %s, want run 2 with FAIL", run.Ordinal, run.Verdict)
	}
}

func framesWithoutPart(t *testing.T, s Store) {
	simulated := inPart(shot{station: "S1", serial: "SIM", verdict: inspection.Pass})
	simulated.Frame.Simulated = true
	simulated.Simulated = true
	commit(t, s, simulated)
	if _, err := interlocktest.DecidingRun(t.Context(), s, "L1", "S1", "SIM"); !errors.Is(err, inspection.ErrNotFound) {
		t.Errorf("a simulated frame makes a part: %v", err)
	}
	one := inPart(shot{station: "S1", verdict: inspection.Fail})
	other := inPart(shot{station: "S1", verdict: inspection.Pass})
	commit(t, s, one, other)
	for _, e := range []inspection.Entry{one, other} {
		run, err := s.GetRun(t.Context(), e.Key.ID())
		if err != nil || run.ID != e.Key.ID() || run.Verdict != e.Judgement.Verdict || run.Frames() != 1 {
			t.Errorf("without a serial: got part %s with %s of %d frames, %v; want a part of its own",
				run.ID, run.Verdict, run.Frames(), err)
		}
	}
}

// partsOfEvidence checks that every kind of change to a frame's verdict also updates the verdict of the frame's part.
func partsOfEvidence(t *testing.T, s Store) {
	a := inPart(shot{
		station: "S1",
		serial:  "A",
		view:    "top",
		verdict: inspection.Pass,
	})
	b := inPart(shot{
		station: "S1",
		serial:  "A",
		view:    "bottom",
		verdict: inspection.Pass,
	})
	commit(t, s, a, b)
	step := func(what string, want inspection.Verdict) trace.Run {
		t.Helper()
		run := latest(t, s, "S1", "A")
		if run.Verdict != want {
			t.Errorf("%s: got %s, want %s", what, run.Verdict, want)
		}
		return run
	}
	before := step("both are good", inspection.Pass)
	late := Judgement(inspection.Fail)
	late.Kind = inspection.JudgementLate
	if err := s.Append(t.Context(), b.Key, late); err != nil {
		t.Fatal(err)
	}
	if after := step("a late judgement", inspection.Fail); after.Event <= before.Event {
		t.Error("nobody is notified of the late judgement")
	}
	falseCall := inspection.Disposition{
		ID:        "1",
		Kind:      inspection.FalseCall,
		Judgement: 1,
		DefectID:  1,
		Operator:  "op",
	}
	if _, err := s.Dispose(t.Context(), b.Key.ID(), falseCall); err != nil {
		t.Fatal(err)
	}
	step("a false call", inspection.Pass)
	review := inspection.Announcement{Verdict: inspection.Review, Source: inspection.SourceCamera}
	commit(t, s, inspection.Entry{Key: a.Key, Announcement: &review})
	step("the camera said REVIEW", inspection.Review)
	gap := a.Key
	gap.Seq = 1_000_000
	commit(t, s, inspection.Entry{
		Key:      gap,
		Received: a.Received,
		Gap: &inspection.Gap{
			Key:    gap,
			First:  gap.Seq,
			Last:   gap.Seq,
			Reason: "QUEUE_FULL",
			Serial: "A",
		},
	})
	run := step("a frame was lost", inspection.Undetermined)
	got, err := s.GetRun(t.Context(), gap.ID())
	if err != nil || got.ID != run.ID || run.ID != a.Key.ID() || run.Frames() != 3 {
		t.Errorf("the lost frame finds part %s of %d frames, %v; want %s of 3", got.ID, run.Frames(), err, a.Key.ID())
	}
	// The lost frame now arrives after all. It should appear under the view "side", without increasing the part's frame
	// count.
	came := inPart(shot{
		station: "S1",
		serial:  "A",
		view:    "side",
		verdict: inspection.Fail,
	})
	came.Key = gap
	came.Frame.Key = gap
	commit(t, s, came)
	run = step("the lost frame came", inspection.Fail)
	showsGap := func(v trace.ViewTally) bool {
		return v.View == "side" && slices.Equal(v.Results, []inspection.ResultID{gap.ID()})
	}
	if !slices.ContainsFunc(run.Views, showsGap) || run.Frames() != 3 {
		t.Errorf("the lost frame came: got views %+v, want it among them once", run.Views)
	}
}

// announcedParts checks that a verdict announced by a camera does not by itself create a record of the part. The record
// must appear only when the frame arrives.
func announcedParts(t *testing.T, s Store) {
	e := inPart(shot{station: "S1", serial: "A", verdict: inspection.Pass})
	commit(t, s, inspection.Entry{
		Key:          e.Key,
		Received:     e.Received,
		Announcement: &inspection.Announcement{Verdict: inspection.Review, Source: inspection.SourceCamera},
	})
	if _, err := s.GetRun(t.Context(), e.Key.ID()); !errors.Is(err, inspection.ErrNotFound) {
		t.Errorf("an announcement alone: got %v, want ErrNotFound", err)
	}
	commit(t, s, e)
	if run := latest(t, s, "S1", "A"); run.Verdict != inspection.Review || run.ID != e.Key.ID() || run.Frames() != 1 {
		t.Errorf("got part %s, %s of %d frames; want REVIEW of 1", run.ID, run.Verdict, run.Frames())
	}
}

func closedParts(t *testing.T, s Store) {
	both := []string{"top", "bottom"}
	top := inPart(shot{
		station: "S1",
		serial:  "A",
		run:     "r",
		view:    "top",
		views:   both,
		verdict: inspection.Pass,
	})
	commit(t, s, top, inPart(shot{station: "S1", serial: "B", verdict: inspection.Pass}))
	notified := func() (ids []string) {
		page, err := s.RunsAfter(t.Context(), trace.RunChanges{After: "0", Events: true}, trace.RunQuery{})
		if err != nil {
			t.Fatal(err)
		}
		for _, run := range page.Runs {
			ids = append(ids, run.Serial+" "+run.Verdict.String())
		}
		return ids
	}
	if got := notified(); !slices.Equal(got, []string{"B PASS"}) {
		t.Errorf("consumers are notified of %v, want the complete part alone", got)
	}
	// The incomplete part is already overdue, because the test frames are dated in the past.
	if n, err := s.CloseRuns(t.Context()); err != nil || n != 1 {
		t.Fatalf("closed %d, %v; want 1", n, err)
	}
	if n, err := s.CloseRuns(t.Context()); err != nil || n != 0 {
		t.Fatalf("closed %d again, %v", n, err)
	}
	run := latest(t, s, "S1", "A")
	if !run.Closed || run.Verdict != inspection.Undetermined || !slices.Equal(run.Missing(), []string{"bottom"}) {
		t.Errorf(
			"got closed %v, %s, missing %v; want it closed without its bottom",
			run.Closed,
			run.Verdict,
			run.Missing(),
		)
	}
	if got := notified(); !slices.Equal(got, []string{"B PASS", "A UNDETERMINED"}) {
		t.Errorf("consumers are notified of %v, want the closed part too", got)
	}
	commit(t, s, inPart(shot{
		station: "S1",
		serial:  "A",
		run:     "r",
		view:    "bottom",
		second:  500,
		verdict: inspection.Pass,
	}))
	if run := latest(t, s, "S1", "A"); run.Closed || !run.Complete || run.Verdict != inspection.Pass {
		t.Errorf("the view came later under its run id: got %+v, want a complete PASS", run)
	}
}

func allParts(t *rapid.T, s Store, q trace.RunQuery) (out []trace.Run) {
	for range 10_000 {
		page, err := s.ListRuns(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, page.Runs...)
		if q.Cursor = page.Next; q.Cursor == "" {
			return out
		}
	}
	t.Fatal("the list does not end")
	return nil
}

// partChanges checks that RunsAfter returns each change once and in order, returns a part again when it changes again,
// and can wait for the next change.
func partChanges(t *testing.T, s Store) {
	a := inPart(shot{station: "S1", serial: "A", verdict: inspection.Pass})
	commit(t, s, a, inPart(shot{station: "S1", serial: "B", verdict: inspection.Fail}),
		inPart(shot{station: "S1", serial: "C", verdict: inspection.Pass}))
	next := "0"
	take := func(limit int, want ...string) {
		t.Helper()
		page, err := s.RunsAfter(t.Context(), trace.RunChanges{After: next}, trace.RunQuery{Limit: limit})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, run := range page.Runs {
			got = append(got, run.Serial)
		}
		if next = page.Next; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	take(2, "A", "B")
	late := Judgement(inspection.Fail)
	late.Kind = inspection.JudgementLate
	if err := s.Append(t.Context(), a.Key, late); err != nil {
		t.Fatal(err)
	}
	take(2, "C", "A")
	take(2)
	came := make(chan error, 1)
	go func() {
		page, err := s.RunsAfter(
			t.Context(),
			trace.RunChanges{After: next, Wait: time.Hour},
			trace.RunQuery{Verdicts: []inspection.Verdict{inspection.Review}},
		)
		if err == nil && (len(page.Runs) != 1 || page.Runs[0].Serial != "E") {
			err = fmt.Errorf("got %+v, want part E alone", page.Runs)
		}
		came <- err
	}()
	commit(t, s, inPart(shot{station: "S1", serial: "D", verdict: inspection.Pass}))
	commit(t, s, inPart(shot{station: "S1", serial: "E", verdict: inspection.Review}))
	if err := <-came; err != nil {
		t.Error(err)
	}
	_, err := s.RunsAfter(
		t.Context(),
		trace.RunChanges{After: "999999"},
		trace.RunQuery{},
	)
	if !errors.Is(err, inspection.ErrInvalid) {
		t.Errorf("a cursor that was not given out: got %v, want ErrInvalid", err)
	}
}
