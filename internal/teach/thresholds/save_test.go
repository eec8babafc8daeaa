package thresholds

import (
	"errors"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestSaveSubmitsOneChangeOrNone(t *testing.T) {
	for what, c := range map[string]struct {
		prepare  func(*Change)
		err      error
		revision int
	}{
		"valid":        {func(*Change) {}, nil, 3},
		"dry run":      {func(c *Change) { c.DryRun = true }, nil, 0},
		"no author":    {func(c *Change) { c.By = " " }, inspection.ErrInvalid, 0},
		"old revision": {func(c *Change) { c.Digest = "old" }, inspection.ErrStale, 0},
		"old model":    {func(c *Change) { c.ModelDigest = "old" }, inspection.ErrStale, 0},
		"odd layout":   {func(c *Change) { c.Class = "b" }, inspection.ErrRefused, 0},
	} {
		l := new(fakeLine).revise("classes:\n  a: {review_at: 0.9}")
		l.revise("classes:\n  b: {review_at: !!float 0.5}\n  a: {review_at: 0.5} # mine")
		r, _, _ := l.Resolve("")
		change := Change{
			Recipe: "r",
			Digest: r.Digest,
			Class:  "a",
			To:     inspection.Thresholds{ReviewAt: 0.4, RejectAt: 0.6},
			By:     "李娜",
			Reason: "seen",
		}
		c.prepare(&change)
		saved, err := New(Deps{Catalog: l, Parts: l}).Save(t.Context(), change)
		if !errors.Is(err, c.err) || saved.Revision != c.revision || len(l.applied) != min(c.revision, 1) {
			t.Errorf("%s: got revision %d, %v and %d changes", what, saved.Revision, err, len(l.applied))
		}
		for _, got := range l.applied {
			if !strings.HasSuffix(string(got.YAML), "a: {review_at: 0.4, reject_at: 0.6} # mine\n") || got.By != "李娜" ||
				got.Subject+got.Reason != "set a to {review_at: 0.4, reject_at: 0.6} (was {review_at: 0.5}): seen" {
				t.Errorf("%s: got %s by %s: %s", what, got.YAML, got.By, got.Reason)
			}
		}
	}
}

func TestReportWarnsOfAConfirmedDefect(t *testing.T) {
	bad := inspection.Disposition{Kind: inspection.JudgedBad}
	for name, c := range map[string]struct {
		class    string
		score    float64
		decision inspection.Disposition
		reviewAt float64
		warned   bool
	}{
		"above a bad part":        {"a", 0.9, bad, 1, true},
		"above a real defect":     {"a", 0.6, inspection.Disposition{Kind: inspection.RealDefect, DefectID: 1}, 0.61, true},
		"above an escape":         {"a", 0.6, inspection.Disposition{Kind: inspection.Escape, Box: at("", 0, 0).Box}, 0.61, true},
		"at the defect's score":   {"a", 0.9, bad, 0.9, false},
		"above a false call":      {"a", 0.9, inspection.Disposition{Kind: inspection.FalseCall, DefectID: 1}, 1, false},
		"above another class":     {"b", 0.9, bad, 1, false},
		"above one that's missed": {"a", 0.2, inspection.Disposition{Kind: inspection.Escape, Box: at("", 0, 0).Box}, 1, false},
	} {
		l := new(fakeLine).revise("classes:\n  a: {review_at: 0.5}\n  b: {review_at: 0.5}")
		l.model = inspection.ModelRef{Name: "m", Digest: "1"}
		l.add(l.judge(candidates{at(c.class, c.score, 0)}, c.decision))
		// After a switch to a new model version, the report leaves out the old version's scores. It must still warn
		// about the confirmed defect that was added above.
		l.model.Digest = "2"
		d := l.report("a", 0).Classes[0].WeakestConfirmed
		warned := d != nil && !d.CalledBy(inspection.Thresholds{ReviewAt: c.reviewAt})
		if warned != c.warned || warned && d.Score != c.score {
			t.Errorf("%s: the report names %+v, want a warning: %v", name, d, c.warned)
		}
	}
}
