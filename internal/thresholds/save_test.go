package thresholds

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// pair is two nodes whose catalogs have not read any change yet.
type pair struct {
	a, b   *Service
	before string
	change inspection.ThresholdChange
}

type peer struct{ *Service }

func (p peer) MayHaveRecipe(context.Context, string) map[string]bool {
	return map[string]bool{p.deps.Node: true}
}

func (p peer) ApplyThresholds(ctx context.Context, _ string, c inspection.ThresholdChange) error {
	time.Sleep(time.Second) // virtual: concurrent saves all pass their checks before any writes
	return p.Apply(ctx, c)
}

func (s *Service) path() string { return filepath.Join(s.deps.RecipesDir, "r.yaml") }
func (s *Service) text() string { return string(must(os.ReadFile(s.path()))) }

func withPair(t *testing.T, test func(*testing.T, pair)) {
	synctest.Test(t, func(t *testing.T) {
		l := new(fakeLine).revise("classes:\n  a: {review_at: 0.5} # mine")
		r, _, _ := l.Resolve("")
		start := func(name string) *Service {
			s := New(Deps{
				Node:       name,
				RecipesDir: t.TempDir(),
				Catalog:    l,
				Log:        slog.New(slog.DiscardHandler),
				AllNodes:   func(context.Context) ([]string, error) { return nil, nil },
			})
			return must(s, os.WriteFile(s.path(), []byte(l.texts[0]), 0o600))
		}
		p := pair{start("a"), start("b"), l.texts[0], inspection.ThresholdChange{
			Recipe: "r",
			Digest: r.Digest,
			Class:  "a",
			To:     inspection.Thresholds{ReviewAt: 0.5, RejectAt: 0.6},
			By:     "李娜",
			Reason: "seen\u2028max_defects: 1\n",
			At:     time.Now(),
		}}
		p.a.deps.Peers, p.b.deps.Peers = peer{p.b}, peer{p.a}
		test(t, p)
	})
}

const wantChangedLines = "  a: {review_at: 0.5, reject_at: 0.6} # mine\n" +
	"# thresholds: 2000-01-01T00:00:00Z 李娜 set a to {review_at: 0.5, reject_at: 0.6}: seen max_defects: " +
	"1 (was {review_at: 0.5})\n"

func TestNodesMayShareADirectory(t *testing.T) {
	withPair(t, func(t *testing.T, p pair) {
		p.b.deps.RecipesDir = p.a.deps.RecipesDir
		got := must(p.a.Save(t.Context(), p.change))
		if len(got.Written) != 2 || got.Revision != 0 || !strings.HasSuffix(p.a.text(), "classes:\n"+wantChangedLines) {
			t.Errorf("got %+v and\n%s", got, p.a.text())
		}
	})
}

func TestOneOfConcurrentSavesWinsEverywhere(t *testing.T) {
	withPair(t, func(t *testing.T, p pair) {
		var saves sync.WaitGroup
		var written [4]int
		for i, s := range []*Service{p.a, p.b, p.a, p.b} {
			saves.Go(func() {
				c := p.change
				c.To.RejectAt += float64(i) / 10
				got, _ := s.Save(t.Context(), c)
				written[i] = len(got.Written)
			})
		}
		saves.Wait()
		if written[0]+written[1]+written[2]+written[3] != 2 || p.a.text() != p.b.text() {
			t.Errorf("files written: %v\n%s\n%s", written, p.a.text(), p.b.text())
		}
	})
}

func TestSaveWritesNothing(t *testing.T) {
	edit := func(s *Service) { must(s, os.WriteFile(s.path(), []byte(s.text()+"# by hand\n"), 0o600)) }
	for what, c := range map[string]struct {
		prepare func(*pair)
		err     error
		problem string
	}{
		"dry run":          {func(p *pair) { p.change.DryRun = true }, nil, ""},
		"no reason":        {func(p *pair) { p.change.Reason = " " }, inspection.ErrInvalid, ""},
		"old revision":     {func(p *pair) { p.change.Digest = "old" }, inspection.ErrRefused, ""},
		"old model":        {func(p *pair) { p.change.ModelDigest = "old" }, inspection.ErrRefused, ""},
		"edited here":      {func(p *pair) { edit(p.a) }, inspection.ErrRefused, ""},
		"edited elsewhere": {func(p *pair) { edit(p.b) }, nil, "node b: refused: r.yaml was edited"},
		"read-only":        {func(p *pair) { must(p, os.Chmod(p.b.path(), 0o400)) }, nil, "node b: r.yaml cannot be written (permission denied)"},
	} {
		withPair(t, func(t *testing.T, p pair) {
			c.prepare(&p)
			got, err := p.a.Save(t.Context(), p.change)
			if !errors.Is(err, c.err) || !strings.HasPrefix(strings.Join(got.Problems, ""), c.problem) ||
				err == nil && got.Lines != wantChangedLines {
				t.Errorf("%s: got %+v, %v", what, got, err)
			}
			for _, s := range []*Service{p.a, p.b} {
				if !strings.HasPrefix(s.text(), p.before) || len(must(os.ReadDir(s.deps.RecipesDir))) != 1 {
					t.Errorf("%s: the directory of node %s changed", what, s.deps.Node)
				}
			}
		})
	}
}

func TestReviewAtStaysBelowAConfirmedDefect(t *testing.T) {
	bad := inspection.Disposition{Kind: inspection.JudgedBad}
	for name, c := range map[string]struct {
		class    string
		score    float64
		decision inspection.Disposition
		reviewAt float64
		refused  bool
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
		l.model.Digest = "2" // an activation empties the chart, but not the guard
		s := New(Deps{RecipesDir: t.TempDir(), Catalog: l, Parts: l, Log: slog.New(slog.DiscardHandler)})
		must(s, os.WriteFile(s.path(), []byte(l.texts[0]), 0o600))
		report := must(s.Scores(t.Context(), inspection.PartQuery{}, "a"))
		change := inspection.ThresholdChange{
			Recipe: "r",
			Digest: report.Recipe.Digest,
			Class:  "a",
			By:     "eve",
			Reason: "fewer calls",
			DryRun: true,
			To:     inspection.Thresholds{ReviewAt: c.reviewAt, RejectAt: inspection.NeverReject},
		}
		if _, err := s.Save(
			t.Context(),
			change,
		); c.refused != errors.Is(err, inspection.ErrRefused) ||
			!c.refused && err != nil {
			t.Errorf("%s: got %v, want refused: %v", name, err, c.refused)
		}
		if d := report.Classes[0].WeakestConfirmed; c.refused && (d == nil || d.Score != c.score) {
			t.Errorf("%s: the report names %+v, want the score %g", name, d, c.score)
		}
		change.AcceptMissed = true
		if got, err := s.Save(
			t.Context(),
			change,
		); err != nil ||
			!strings.Contains(got.Lines, "accepting missed defects") {
			t.Errorf("%s, accepted: got %+v, %v; want the override on record", name, got, err)
		}
	}
}
