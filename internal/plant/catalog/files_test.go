package catalog

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func (s *fixture) waitForWarning(text string) {
	s.t.Helper()
	s.waitFor("the warning "+text, func() bool { return strings.Contains(strings.Join(s.warnings(), "\n"), text) })
}

func (s *fixture) history() int { return len(s.plant.History(inspection.RevisionRecipe, "x")) }

func TestFileThatCannotJudgeIsNotCommittedUntilItCan(t *testing.T) {
	s := newFixture(t, time.Hour)
	var arrived atomic.Bool
	s.engine.prepare = func(_ context.Context, r *inspection.Recipe) error {
		if r.Budget == 20*time.Second && !arrived.Load() {
			return inspection.ErrUnknownModel
		}
		return nil
	}
	s.write("1s")
	s.start()
	s.waitFor("revision 1 is active", func() bool { return s.revision() == 1 })
	s.write("20s")
	s.waitForWarning("x.yaml is not used: unknown model")
	if s.revision() != 1 || s.history() != 1 {
		t.Errorf("revision %d of %d judges, want only the first", s.revision(), s.history())
	}
	arrived.Store(true)
	s.ModelsChanged()
	s.waitFor("revision 2 is active", func() bool { return s.revision() == 2 && len(s.warnings()) == 0 })
	s.waitFor("the checks are released", func() bool { return s.engine.pinned(0) == 0 })
}

// If a recipe file was edited while the node was off, the node must process the edit before it uses that recipe.
// Otherwise the old revision could pass parts that the edited recipe would fail.
func TestEditOfAStoppedNodeIsSubmittedBeforeItJudges(t *testing.T) {
	s := newFixture(t, time.Hour)
	s.write("1s")
	stop := s.start()
	s.waitFor("revision 1 is active", func() bool { return s.revision() == 1 })
	stop()
	s.write("20s")
	s.commit("y", "1s") // Recipe "y" is loaded after recipe "x", so it shows how far loading has got.
	s.reopen()
	checked := make(chan struct{})
	s.engine.prepare = func(_ context.Context, r *inspection.Recipe) error {
		if r.Revision == 0 {
			<-checked
		}
		return nil
	}
	s.start()
	s.waitFor("the other recipe judges", func() bool { return s.version("y") != "" })
	if _, _, err := s.Resolve("x"); !errors.Is(err, errLoading) {
		t.Errorf("while the edit is checked: got %v, want its frames to wait", err)
	}
	close(checked)
	s.waitFor("revision 2 is active", func() bool { return s.revision() == 2 })
}

func TestOutdatedFileIsANoteAndItsEditAWarning(t *testing.T) {
	s := newFixture(t, time.Hour)
	s.write("1s")
	s.start()
	s.waitFor("revision 1 is active", func() bool { return s.revision() == 1 })
	s.commit("x", "20s")
	s.waitFor("the note", func() bool { return len(s.Notes()) == 1 && s.revision() == 2 })
	if note := s.Notes()[0]; !strings.Contains(note, "assay recipes export x --dir "+s.dir) || len(s.warnings()) > 0 {
		t.Errorf("got the note %q and the warnings %q, want how to export, and none", note, s.warnings())
	}
	s.write("300s")
	s.waitForWarning("the edit of x.yaml is refused")
	if err := os.Remove(filepath.Join(s.dir, "x.yaml")); err != nil {
		t.Fatal(err)
	}
	s.waitFor("the warning is gone", func() bool { return len(s.warnings())+len(s.Notes()) == 0 })
	if s.revision() != 2 || s.history() != 2 {
		t.Errorf("revision %d of %d judges, want the second of two", s.revision(), s.history())
	}
}

func TestChangesNeedTheActiveBaseAndARecipeThatCanJudge(t *testing.T) {
	s := withVersions(t)
	s.retireDelay = time.Millisecond
	s.engine.prepare = func(_ context.Context, r *inspection.Recipe) error {
		if r.Budget == time.Hour {
			return inspection.ErrUnknownModel
		}
		return nil
	}
	s.start()
	type step func() (inspection.ConfigRevision, bool, error)
	apply := func(base int, budget string) step {
		change := inspection.RecipeChange{YAML: []byte(recipeText("x", budget)), Base: base, By: "ann", Reason: "why"}
		return func() (inspection.ConfigRevision, bool, error) { return s.ApplyRecipe(t.Context(), change) }
	}
	request := func(base int) inspection.RecipeRequest {
		return inspection.RecipeRequest{Name: "x", Base: base, By: "ann", Reason: "why"}
	}
	rollBack := func(base, to int) step {
		return func() (inspection.ConfigRevision, bool, error) {
			added, err := s.RestoreRelease(t.Context(), "x", to, base, byAnn)
			return inspection.ConfigRevision{}, len(added) > 0, err
		}
	}
	retire := func(base int) step {
		return func() (inspection.ConfigRevision, bool, error) {
			return s.RetireRecipe(t.Context(), request(base), false)
		}
	}
	for _, c := range []struct {
		what      string
		do        step
		err       error
		revisions int
		// budget is the recipe's expected time budget after this step, which shows which revision is active. It is 0 if
		// none should be.
		budget time.Duration
	}{
		{"create", apply(0, "1s"), nil, 1, time.Second},
		{"nothing to go back to", rollBack(1, 0), inspection.ErrRefused, 1, time.Second},
		{"the same again", apply(0, "1s"), nil, 1, time.Second},
		{"without a base", apply(0, "2s"), inspection.ErrStale, 1, time.Second},
		{"invalid", apply(1, "soon"), inspection.ErrInvalid, 1, time.Second},
		{"cannot judge", apply(1, "1h"), inspection.ErrRefused, 1, time.Second},
		{"change", apply(1, "2s"), nil, 2, 2 * time.Second},
		{"stale change", apply(1, "3s"), inspection.ErrStale, 2, 2 * time.Second},
		{"stale retirement", retire(1), inspection.ErrStale, 2, 2 * time.Second},
		{"rollback", rollBack(2, 1), nil, 3, time.Second},
		{"the same rollback again", rollBack(2, 1), inspection.ErrStale, 3, time.Second},
		{"retire", retire(3), nil, 4, 0},
		{"back to the retirement", rollBack(4, 4), inspection.ErrInvalid, 4, 0},
		{"bring back", rollBack(4, 2), nil, 5, 2 * time.Second},
		{"retire again", retire(5), nil, 6, 0},
		{"its name is free", apply(0, "4s"), nil, 7, 4 * time.Second},
	} {
		before := s.history()
		_, changed, err := c.do()
		if !errors.Is(err, c.err) || s.history() != c.revisions || changed != (c.revisions > before) {
			t.Fatalf("%s: got %v, %v and %d revisions; want %v and %d", c.what, changed, err, s.history(), c.err,
				c.revisions)
		}
		r, _, err := s.Resolve("x")
		if c.budget == 0 && (!errors.Is(err, inspection.ErrUnknownRecipe) || len(s.Recipes()) > 0) ||
			c.budget != 0 && (err != nil || r.Budget != c.budget) {
			t.Fatalf("%s: a frame gets %+v, %v; want the budget %v", c.what, r, err, c.budget)
		}
	}
	s.waitFor("only the last is prepared", func() bool { return s.engine.pinned(0, 1, 2, 3, 5) == 0 })
}
