package storetest

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
)

// anyText checks that texts with NUL bytes or invalid UTF-8 are stored unchanged. Serials that differ only in such
// bytes must count as different parts.
func anyText(t *testing.T, s Store) {
	texts := []string{"a", "a\x00", "a\xfe", "a\xff", "a\ufffd", "a\ufdd000", "板?", `a","b}\`, "N<&>1"}
	var entries []inspection.Entry
	for i, text := range texts {
		e := Entry(uint64(i+1), inspection.Fail)
		e.Frame.Serial = text
		e.Judgement.Detail = text
		e.Judgement.Cause = inspection.Problem{Code: inspection.CauseUnknownView}.With("view", text)
		entries = append(entries, e)
	}
	commit(t, s, entries...)
	commit(t, s, entries...)
	for _, text := range texts {
		rs := all(t, s, inspection.Query{Serial: text})
		if len(rs) != 1 || len(rs[0].Judgements) != 1 || rs[0].Judgements[0].Detail != text {
			t.Fatalf("%q: got %+v, want one result with one judgement that has this text", text, rs)
		}
		if cause := rs[0].Judgements[0].Cause; cause.Code != inspection.CauseUnknownView || cause.Params["view"] == "" {
			t.Errorf("%q: got the cause %#v, want an unknown view with its name", text, cause)
		}
		run, err := interlocktest.DecidingRun(t.Context(), s, "L1", "S1", text)
		if err != nil || run.Serial != text || run.Frames() != 1 {
			t.Errorf("%q: got %+v, %v; want a part of its own", text, run, err)
		}
	}
	for i, text := range texts { // Commit a second frame for each serial, to check that the existing part is found.
		entries[i] = Entry(uint64(i+100), inspection.Pass)
		entries[i].Frame.Serial = text
		entries[i].Frame.View = "bottom"
	}
	commit(t, s, entries...)
	for _, e := range entries {
		if run, err := s.GetRun(t.Context(), e.Key.ID()); err != nil || run.Verdict != inspection.Fail {
			t.Errorf("%q: got %v, %v; want the second view to join the FAIL", e.Frame.Serial, run.Verdict, err)
		}
	}
}
