package storetest

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

// RecordSpotChecks records a mix of frames: some with defects, some that passed and were sampled for review, and some
// that simply passed. Several also get a disposition.
func RecordSpotChecks(t *testing.T, s Store) {
	frames := []struct {
		verdict  inspection.Verdict
		sampled  bool
		decision inspection.DispositionKind
		change   func(*inspection.Entry)
		bulk     string
	}{
		{verdict: inspection.Pass},
		// This frame is judged bad after a complaint, so it must not count as a random sample.
		{verdict: inspection.Pass, decision: inspection.JudgedBad},
		{verdict: inspection.Pass, sampled: true},
		{verdict: inspection.Pass, sampled: true, decision: inspection.JudgedGood},
		{verdict: inspection.Pass, sampled: true, decision: inspection.JudgedGood, bulk: "b"},
		{verdict: inspection.Pass, sampled: true, decision: inspection.JudgedBad},
		{verdict: inspection.Review},
		{verdict: inspection.Review, decision: inspection.JudgedGood},
		{verdict: inspection.Review, decision: inspection.JudgedGood},
		{verdict: inspection.Fail, decision: inspection.JudgedBad},
		{verdict: inspection.Pass, change: func(e *inspection.Entry) { e.Judgement.Model.Digest = "other" }},
		{verdict: inspection.Pass, change: func(e *inspection.Entry) { e.Judgement.Recipe.Digest = "other" }},
		{verdict: inspection.Pass, change: func(e *inspection.Entry) { e.Frame.Simulated = true }},
	}
	for i, f := range frames {
		e := Entry(uint64(i+1), f.verdict)
		e.Judgement.SpotCheck = f.sampled
		if f.verdict == inspection.Pass {
			e.Judgement.SpotCheckChance = 0.8
		}
		if f.change != nil {
			f.change(&e)
		}
		check(t, s.Commit(t.Context(), []inspection.Entry{e}))
		if f.decision != "" {
			d := inspection.Disposition{ID: "d", Kind: f.decision, Operator: "Li", Bulk: f.bulk}
			_, err := s.Dispose(t.Context(), e.Key.ID(), d)
			check(t, err)
		}
	}
}

// spotChecks checks that sampled PASS frames enter the review queue, but do not keep their part from passing.
func spotChecks(t *testing.T, s Store) {
	RecordSpotChecks(t, s)
	open, err := s.List(t.Context(), inspection.Query{Open: true, Verdicts: []inspection.Verdict{inspection.Pass}})
	check(t, err)
	if len(open.Results) != 1 || open.Results[0].ID != Key(3).ID() || !open.Results[0].Primary().SpotCheck {
		t.Fatalf("these passed frames are open: %+v; want the undecided spot check", open.Results)
	}
	if got := open.Results[0].Primary().SpotCheckChance; got != 0.8 {
		t.Errorf("got the chance %g, want 0.8", got)
	}
	flagged, err := s.List(t.Context(), inspection.Query{Flagged: true})
	// The review page lists frames with the Flagged filter, so the filter must include spot checks, even though they
	// passed.
	if check(t, err); len(flagged.Results) != 9 {
		t.Errorf("%d frames are flagged, want the calls, the spot checks and the complaint", len(flagged.Results))
	}

	sampled := inPart(shot{station: "sampled", serial: "A", verdict: inspection.Pass})
	sampled.Judgement.SpotCheck = true
	commit(t, s, sampled)
	if passing(t, s, "sampled", "A") == nil {
		t.Error("the interlock holds a part for its spot check")
	}
}
