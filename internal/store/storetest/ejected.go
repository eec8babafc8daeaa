package storetest

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
)

// ejectedParts follows a part that failed on a line that only ejects. The part stays out of the review queue, but is
// neither confirmed nor allowed to pass until a person decides it.
func ejectedParts(t *testing.T, s Store) {
	e := inPart(shot{station: "eject", serial: "A", run: "1", verdict: inspection.Fail})
	e.Judgement.EjectOnly = true
	wantEjected := func(when string) {
		t.Helper()
		if len(all(t, s, inspection.Query{Open: true})) > 0 || len(all(t, s, inspection.Query{Decided: true})) > 0 {
			t.Errorf("%s: the frame is listed as waiting or as decided", when)
		}
		found := all(t, s, inspection.Query{Serial: "A", DefectClass: "short", Flagged: true})
		if len(found) != 1 || !found[0].Primary().EjectOnly || found[0].Effective.Verdict != inspection.Fail ||
			truth.Kind(found[0], nil) != inspection.TestUndecided {
			t.Errorf("%s: found %+v, want the frame, failed and unconfirmed", when, found)
		}
		if passing(t, s, "eject", "A") != nil {
			t.Errorf("%s: the interlock allows the part", when)
		}
	}
	announce := func(source inspection.Source) {
		a := inspection.Announcement{Verdict: inspection.Fail, Source: source, At: epoch}
		commit(t, s, inspection.Entry{Key: e.Key, Announcement: &a})
	}
	commit(t, s, e)
	wantEjected("at first")
	announce(inspection.SourceModel)
	wantEjected("after the answer")

	dismissal := inspection.Disposition{ID: "d", Kind: inspection.FalseCall, DefectID: 1, Operator: "Li"}
	_, err := s.Dispose(t.Context(), e.Key.ID(), dismissal)
	if check(t, err); passing(t, s, "eject", "A") == nil {
		t.Error("the interlock refuses the part after its defect was dismissed")
	}
	undo := inspection.Disposition{ID: "u", Kind: inspection.Withdrawn, Of: "d", Operator: "Li"}
	_, err = s.Dispose(t.Context(), e.Key.ID(), undo)
	check(t, err)
	wantEjected("after the decision was withdrawn")

	commit(t, s, inPart(shot{station: "eject", serial: "A", run: "2", second: 60, verdict: inspection.Pass}))
	wantEjected("after a good image without a repair")

	announce(inspection.SourceCamera)
	if open := all(t, s, inspection.Query{Open: true}); len(open) != 1 {
		t.Errorf("%d frames wait, want the frame whose camera used its fallback verdict", len(open))
	}
}
