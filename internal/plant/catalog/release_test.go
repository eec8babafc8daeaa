package catalog

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// fakeGate fakes the quality check that a change must pass before it becomes active. It blocks every change to a recipe
// with a "release" section, unless the user overrides the check.
type fakeGate struct {
	mu      sync.Mutex
	checked []draft.Effect
	// defects makes the gate block every change, even to a recipe without a "release" section, as if the change
	// overlooked a known defect.
	defects bool
	// `during` is an optional hook that runs in each check. Its argument n is 1 for the first check.
	during func(ctx context.Context, n int)
}

func (g *fakeGate) Applies(_ context.Context, effects []draft.Effect) (bool, error) {
	for _, e := range effects {
		if e.Rule != nil || g.defects || len(e.BlindModels) > 0 {
			return true, nil
		}
	}
	return false, nil
}

func (g *fakeGate) Check(
	ctx context.Context,
	d draft.Draft,
	effects []draft.Effect,
	a draft.ReleaseRequest,
) (draft.GateResult, error) {
	g.mu.Lock()
	g.checked = append(g.checked, effects[0])
	n := len(g.checked)
	g.mu.Unlock()
	if g.during != nil {
		g.during(ctx, n)
	}
	if !a.Override {
		objections := append([]string{"no"}, inspection.ProblemTexts(effects[0].BlindModels)...)
		return draft.GateResult{}, &draft.GateError{
			Draft:      d.ID,
			Objections: objections,
			Summaries:  objections,
			Remedy:     "ask",
		}
	}
	return draft.GateResult{Objections: []draft.Objection{{Problem: inspection.Problem{Text: "no"}}}}, ctx.Err()
}

func (g *fakeGate) Committed(context.Context, draft.GateResult) error { return nil }

func (g *fakeGate) DryRun(context.Context, draft.Draft, []draft.Effect) (draft.GateResult, error) {
	return draft.GateResult{}, nil
}

func (g *fakeGate) checks() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.checked)
}

const withRule = "\nrelease: {max_escapes: 0}"

// gated is a test catalog whose changes are approved or blocked by a fakeGate. It starts with two revisions of recipe
// "x", which uses model "m". Only the second revision has a "release" section.
type gated struct {
	*versionsFixture
	gate *fakeGate
}

func newGated(t *testing.T) gated {
	t.Helper()
	s := gated{withVersions(t), &fakeGate{}}
	s.SetGate(s.gate)
	s.commit("x", "1s")
	s.commit("x", "2s"+withRule)
	return s
}

func (s gated) base() int { return s.plant.Active(inspection.RevisionRecipe, "x").Number }

func (s gated) change(text string) inspection.RecipeChange {
	return inspection.RecipeChange{YAML: []byte(text), Base: s.base(), By: "ann", Reason: "a test"}
}

func (s gated) apply(text string, override bool) error {
	c := s.change(text)
	c.Override = override
	_, _, err := s.ApplyRecipe(s.t.Context(), c)
	return err
}

func (s gated) request() inspection.RecipeRequest {
	return inspection.RecipeRequest{Name: "x", Base: s.base(), By: "ann", Reason: "a test"}
}

func (s gated) rollBack(to int) error { return s.restore("x", to) }

func (s gated) retire() error {
	_, _, err := s.RetireRecipe(s.t.Context(), s.request(), true)
	return err
}

func (s gated) activate(override bool) error {
	req := byAnn
	req.Override = override
	_, err := s.Release(s.t.Context(), draft.New(nil, []inspection.ModelRef{s.two()}), req)
	return err
}

func (s gated) must(errs ...error) {
	s.t.Helper()
	if err := errors.Join(errs...); err != nil {
		s.t.Fatal(err)
	}
}

// CheckDraft must report a draft that is based on an outdated revision. Release would refuse such a draft, even if it
// passes the quality checks.
func TestDryRunRefusesAStaleDraft(t *testing.T) {
	s := newGated(t)
	s.start()
	change := s.change(recipeText("x", "3s"+withRule))
	d, err := s.SaveDraft(t.Context(), draft.Request{Recipes: []inspection.RecipeChange{change}, By: "ann"})
	s.must(err)
	_, err = s.CheckDraft(t.Context(), d)
	s.must(err)
	s.must(s.apply(recipeText("x", "4s"+withRule), true))
	if _, err := s.CheckDraft(t.Context(), d); !errors.Is(err, inspection.ErrStale) {
		t.Errorf("got %v, want the draft stale", err)
	}
}

func TestNoWayLeadsRoundTheGate(t *testing.T) {
	loose := recipeText("x", "3s")
	for name, try := range map[string]func(s gated) error{
		"remove the rule":  func(s gated) error { return s.apply(loose, false) },
		"activate a model": func(s gated) error { return s.activate(false) },
		"roll back further": func(s gated) error {
			s.must(s.apply(recipeText("x", "4s"+withRule), true))
			return s.rollBack(1)
		},
		"roll back to before the rule, and apply": func(s gated) error {
			s.must(s.rollBack(0), s.rollBack(2), s.rollBack(3))
			return s.apply(loose, false)
		},
		"retire and make anew": func(s gated) error {
			s.must(s.retire())
			return s.apply(loose, false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newGated(t)
			s.start()
			refused, ok := errors.AsType[*draft.GateError](try(s))
			if !ok {
				t.Fatal("the change was not refused")
			}
			if d, err := s.Draft(t.Context(), refused.Draft); err != nil || d.BlockedReason != "no: ask" {
				t.Errorf("got %+v, %v; want the draft with its refusal", d, err)
			}
			if r, m, _ := s.Resolve("x"); m.Version == "2" || r != nil && r.Budget.String() == "3s" {
				t.Errorf("got %+v on %v, which was refused", r, m)
			}
		})
	}
}

func TestRecipeAndVersionGoLiveAndBackTogether(t *testing.T) {
	s := newGated(t)
	s.start()
	want := func(budget, version string) {
		t.Helper()
		if r, m, err := s.Resolve("x"); err != nil || r.Budget.String() != budget || m.Version != version {
			t.Fatalf("got %v on %v, %v; want %s on version %s", r.Budget, m, err, budget, version)
		}
	}
	req := draft.Request{
		Recipes: []inspection.RecipeChange{s.change(recipeText("x", "5s"+withRule))},
		Models:  []inspection.ModelSelector{{Name: "m", Version: "2"}},
		By:      "somebody",
	}
	var d draft.Draft
	for _, who := range []access.Principal{{}, {Name: "ann", Role: access.Engineer}, {Name: "bob", Role: access.Admin}} {
		var err error
		d, err = s.SaveDraft(access.WithCaller(t.Context(), who), req)
		s.must(err)
	}
	if d.Author != "ann" || !d.Authenticated || d.Seq != 1 {
		t.Errorf("got %+v, want one draft by the first caller with a credential", d)
	}
	_, err := s.Release(t.Context(), d, draft.ReleaseRequest{By: "bob", Reason: "a test", Override: true})
	s.must(err)
	want("5s", "2")
	if d, err = s.Draft(t.Context(), d.ID); err != nil || d.State != draft.Released || d.ClosedBy != "bob" {
		t.Errorf("got %+v, %v; want it released by bob", d, err)
	}
	s.must(s.rollBack(0))
	want("2s", "1")
	s.must(s.rollBack(3))
	want("5s", "2")
}

func TestChangeBetweenCheckAndCommitIsCheckedToo(t *testing.T) {
	s := newGated(t)
	s.start()
	s.gate.during = func(_ context.Context, n int) {
		if n == 2 { // Let another node activate model version 2 during the last check before the commit.
			s.activateElsewhere(s.two())
		}
	}
	s.must(s.apply(recipeText("x", "5s"+withRule), true))
	if last := s.gate.checked[s.gate.checks()-1]; last.Draft.Model.Version != "2" {
		t.Errorf("the revision was last checked with %v, and judges with version 2", last.Draft.Model)
	}
}

// A recipe comes back with the model version that it had, although another version was activated meanwhile.
func TestUndoBringsBackTheModelOfTheEarlierRelease(t *testing.T) {
	pinned := strings.Replace(recipeText("x", "2s"+withRule), "model: m", "model: m@1", 1)
	for name, leave := range map[string]func(s gated) error{
		"retired": gated.retire,
		"pinned":  func(s gated) error { return s.apply(pinned, true) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newGated(t)
			s.start()
			s.must(leave(s), s.activate(false), s.rollBack(0))
			s.waitFor("x has version 1", func() bool { return s.version("x") == "1" })
		})
		// That undo must not take a later release away from another recipe without a check.
		t.Run(name+" beside another recipe", func(t *testing.T) {
			s := newGated(t)
			s.commit("y", "1s"+withRule)
			s.start()
			s.must(leave(s), s.activate(true))
			if _, refused := errors.AsType[*draft.GateError](s.rollBack(0)); !refused {
				t.Error("recipe y has lost version 2 without a check")
			}
		})
	}
}

func TestTwoPeopleUndoOnlyOneRelease(t *testing.T) {
	s := newGated(t)
	s.start()
	s.must(s.apply(recipeText("x", "4s"+withRule), true), s.rollBack(0))
	if _, err := s.RestoreRelease(t.Context(), "x", 2, 3, byAnn); !errors.Is(err, inspection.ErrStale) {
		t.Errorf("got %v, want the second request to be stale", err)
	}
}

func TestUndoNeedsTheFilesOfTheEarlierVersion(t *testing.T) {
	s := newGated(t)
	s.start()
	s.must(s.activate(true), s.registry.Remove(t.Context(), inspection.Activation{Model: "m", To: "1", By: "ann"}))
	if err := s.rollBack(0); !errors.Is(err, inspection.ErrRefused) || !strings.Contains(err.Error(), "push it again") {
		t.Errorf("got %v, want a refusal with the remedy", err)
	}
}

func TestUndoingARollbackIsCheckedOnConfirmedDefects(t *testing.T) {
	s := newGated(t)
	s.start()
	s.gate.defects = true
	s.must(s.rollBack(0))
	if _, refused := errors.AsType[*draft.GateError](s.rollBack(2)); !refused {
		t.Fatal("what was withdrawn came back unchecked")
	}
	if rule := s.gate.checked[s.gate.checks()-1].Rule; rule != nil {
		t.Errorf("got the rule %v, and a rollback needs no report", rule)
	}
}

func TestNoReplayHoldsUpARollback(t *testing.T) {
	s := newGated(t)
	s.start()
	s.gate.during = func(_ context.Context, n int) {
		if len(s.activating) > 0 {
			t.Errorf("check %d keeps other activations waiting", n)
		}
	}
	s.must(s.activate(true))
}

func TestFileEditBecomesADraftOnce(t *testing.T) {
	s := gated{withVersions(t), &fakeGate{}}
	s.write("1s" + withRule)
	stop := s.start()
	s.waitFor("revision 1 is active", func() bool { return s.revision() == 1 })
	stop()
	restart := func() {
		s.reopen()
		s.Catalog.versions = &Versions{catalog: s.Catalog, registry: s.registry, peers: s}
		s.SetGate(s.gate)
		stop = s.start()
	}

	s.write("20s")
	replayed := make(chan struct{})
	s.gate.during = func(ctx context.Context, _ int) {
		select {
		case <-replayed:
		case <-ctx.Done():
		}
	}
	restart()
	s.waitFor("revision 1 judges during the check", func() bool { return s.revision() == 1 && len(s.Notes()) == 1 })
	close(replayed)
	s.waitForWarning("its edit is kept as draft")
	stop()
	restart()
	s.waitForWarning("its edit is kept as draft")
	all, err := s.store.Drafts(t.Context(), true, 0, 10)
	if err != nil || len(all) != 1 || s.gate.checks() != 1 || s.history() != 1 {
		t.Fatalf("got %+v, %v after %d checks; want one draft, checked once", all, err, s.gate.checks())
	}

	_, err = s.Release(t.Context(), all[0], draft.ReleaseRequest{By: "bob", Reason: "a test", Override: true})
	s.must(err)
	s.waitFor("the file is the active revision", func() bool { return s.revision() == 2 && len(s.warnings()) == 0 })
}
