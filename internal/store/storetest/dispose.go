package storetest

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func disposition(t *testing.T, s Store) {
	commit(t, s, Entry(1, inspection.Fail))
	id := Key(1).ID()
	falseCall := inspection.Disposition{
		ID:        "a",
		Kind:      inspection.FalseCall,
		Judgement: 0,
		DefectID:  1,
		Operator:  "op-1",
		At:        epoch.Add(time.Minute),
	}
	escape := inspection.Disposition{
		ID:       "b",
		Kind:     inspection.Escape,
		Class:    "open",
		Code:     "E7",
		Box:      inspection.Box{X1: 1, Y1: 2, X2: 3.5, Y2: 4},
		Blind:    true,
		Operator: "op-2",
		Comment:  "under the clamp",
		At:       epoch.Add(time.Hour),
	}
	undo := inspection.Disposition{
		ID:       "c",
		Kind:     inspection.Withdrawn,
		Of:       "b",
		Operator: "op-2",
		At:       epoch.Add(time.Hour),
	}
	for _, c := range []struct {
		disposition inspection.Disposition
		want        inspection.Verdict
	}{{falseCall, inspection.Pass}, {escape, inspection.Fail}, {undo, inspection.Pass}} {
		returned, err := s.Dispose(t.Context(), id, c.disposition)
		if err != nil || returned.Effective.Verdict != c.want {
			t.Fatalf("%s: got %s, %v; want %s", c.disposition.Kind, returned.Effective.Verdict, err, c.want)
		}
		got := get(t, s, Key(1))
		if got.Effective != returned.Effective || got.Revision != returned.Revision ||
			!slices.Equal(got.Dispositions, returned.Dispositions) {
			t.Errorf("%s: the call gave %+v, the record is %+v", c.disposition.Kind, returned, got)
		}
	}
	before := get(t, s, Key(1))
	if want := []inspection.Disposition{falseCall, escape, undo}; !slices.Equal(before.Dispositions, want) {
		t.Errorf("got %+v, want every disposition as it was given: %+v", before.Dispositions, want)
	}
	checkRefusedDispositions(t, s, before, falseCall)
}

// checkRefusedDispositions checks that the store refuses invalid dispositions on the result `before`, and leaves that
// result unchanged. The disposition falseCall must already be recorded for it.
func checkRefusedDispositions(t *testing.T, s Store, before inspection.Result, falseCall inspection.Disposition) {
	other := falseCall
	other.Kind = inspection.RealDefect
	for name, c := range map[string]struct {
		disposition inspection.Disposition
		want        error
	}{
		"no such defect": {inspection.Disposition{
			ID:       "x",
			Kind:     inspection.FalseCall,
			DefectID: 77,
			Operator: "op-1",
		}, inspection.ErrInvalid},
		"no such judgement": {inspection.Disposition{
			ID:        "x",
			Kind:      inspection.RealDefect,
			Judgement: 3,
			DefectID:  1,
			Operator:  "op-1",
		}, inspection.ErrInvalid},
		"nobody": {inspection.Disposition{ID: "x", Kind: inspection.JudgedGood}, inspection.ErrInvalid},
		"no such disposition to undo": {inspection.Disposition{
			ID:       "x",
			Kind:     inspection.Withdrawn,
			Of:       "z",
			Operator: "op-1",
		}, inspection.ErrInvalid},
		"undoes itself": {inspection.Disposition{
			ID:       "x",
			Kind:     inspection.Withdrawn,
			Of:       "x",
			Operator: "op-1",
		}, inspection.ErrInvalid},
		"another disposition by that id": {other, inspection.ErrExists},
	} {
		// Send a valid disposition together with the invalid one. Neither may be recorded.
		valid := inspection.Disposition{
			ID:       "y",
			Kind:     inspection.JudgedBad,
			Operator: "op-1",
		}
		if _, err := s.Dispose(t.Context(), before.ID, valid, c.disposition); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
	if got := get(t, s, Key(1)); got.Revision != before.Revision || len(got.Dispositions) != 3 {
		t.Errorf("refused dispositions left %+v, want %+v", got.Dispositions, before.Dispositions)
	}
	if _, err := s.Dispose(t.Context(), Key(2).ID(), falseCall); !errors.Is(err, inspection.ErrNotFound) {
		t.Errorf("unknown result: got %v, want ErrNotFound", err)
	}
}

// dispositionsOfOneCall uses a frame that was judged twice, with a defect each time. It checks that one call to Dispose
// can mark both as false calls, and that repeating the call changes nothing.
func dispositionsOfOneCall(t *testing.T, s Store) {
	commit(t, s, Entry(1, inspection.Fail))
	late := Judgement(inspection.Fail)
	late.Kind, late.At = inspection.JudgementLate, late.At.Add(time.Second)
	if err := s.Append(t.Context(), Key(1), late); err != nil {
		t.Fatal(err)
	}
	disposition := func(id string, judgement int) inspection.Disposition {
		return inspection.Disposition{
			ID:        id,
			Kind:      inspection.FalseCall,
			Judgement: judgement,
			DefectID:  1,
			Operator:  "op-1",
		}
	}
	r, err := s.Dispose(
		t.Context(),
		Key(1).ID(),
		disposition("a", 0),
	)
	if err != nil || r.Effective.Verdict != inspection.Fail {
		t.Errorf("false in one of two judgements: got %s, %v; want FAIL", r.Effective.Verdict, err)
	}
	first, err := s.Dispose(t.Context(), Key(1).ID(), disposition("a", 0), disposition("b", 1))
	if err != nil || first.Effective.Verdict != inspection.Pass || len(first.Dispositions) != 2 {
		t.Errorf("false in both: got %s with %d dispositions, %v; want PASS with 2",
			first.Effective.Verdict, len(first.Dispositions), err)
	}
	again, err := s.Dispose(t.Context(), Key(1).ID(), disposition("a", 0), disposition("b", 1), disposition("b", 1))
	if err != nil || again.Revision != first.Revision || !slices.Equal(again.Dispositions, first.Dispositions) {
		t.Errorf("sent again: got %+v, %v; want nothing new: %+v", again.Dispositions, err, first.Dispositions)
	}
	// Date the first disposition in the future, as if the clock were set back afterwards. The second disposition must
	// still win.
	ahead := inspection.Disposition{
		ID:       "c",
		Kind:     inspection.JudgedBad,
		Operator: "op-1",
		At:       time.Now().Add(24 * time.Hour).UTC().Truncate(time.Second),
	}
	good := inspection.Disposition{
		ID:       "d",
		Kind:     inspection.JudgedGood,
		Operator: "op-1",
	}
	if _, err := s.Dispose(t.Context(), Key(1).ID(), ahead); err != nil {
		t.Fatal(err)
	}
	if r, err := s.Dispose(t.Context(), Key(1).ID(), good); err != nil || r.Effective.Verdict != inspection.Pass {
		t.Errorf("the last disposition was dated by a clock that was set back: got %s, %v; want PASS",
			r.Effective.Verdict, err)
	}
}

// openResults checks that a result leaves the review queue when an operator decides on it, and comes back when the
// disposition is withdrawn.
func openResults(t *testing.T, s Store) {
	commit(t, s, Entry(1, inspection.Pass), Entry(2, inspection.Fail), Entry(3, inspection.Review),
		Entry(4, inspection.Undetermined))
	left := func(step string, want ...uint64) {
		t.Helper()
		page, err := s.List(t.Context(), inspection.Query{Open: true, Ascending: true, Limit: 2})
		if err != nil || page.Left != len(want) || !slices.Equal(seqs(page.Results), want[:min(len(want), 2)]) {
			t.Errorf("%s: got %v of %d, %v; want the first two of %v", step, seqs(page.Results), page.Left, err, want)
		}
	}
	say := func(seq uint64, d inspection.Disposition) {
		t.Helper()
		d.Operator = "op-1"
		if _, err := s.Dispose(t.Context(), Key(seq).ID(), d); err != nil {
			t.Fatal(err)
		}
	}
	left("at first", 2, 3, 4)
	say(2, inspection.Disposition{
		ID:       "a",
		Kind:     inspection.RealDefect,
		DefectID: 1,
	})
	say(4, inspection.Disposition{ID: "a", Kind: inspection.JudgedGood})
	left("two are decided", 3)
	say(2, inspection.Disposition{
		ID:   "b",
		Kind: inspection.Withdrawn,
		Of:   "a",
	})
	left("one is taken back", 2, 3)
	if page, err := s.List(t.Context(), inspection.Query{}); err != nil || page.Left != 0 {
		t.Errorf("a list of all: got %d left, %v; want none counted", page.Left, err)
	}
}
