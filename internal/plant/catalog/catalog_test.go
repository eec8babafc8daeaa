package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/revisions"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/testutil/poll"
	"github.com/assay-vision/assay/models"
)

// fakeEngine is an Engine that lets tests delay or fail the loading of a recipe, and check which recipes are loaded.
type fakeEngine struct {
	// prepare is a hook that can delay or fail Prepare. It may be nil.
	prepare func(ctx context.Context, r *inspection.Recipe) error
	release func(r *inspection.Recipe) // called on each Release

	// prepareOn is a hook that can delay or fail PrepareOn. It may be nil.
	prepareOn func(r *inspection.Recipe) error
	hold      func(ctx context.Context) error // hold is a hook that can delay or fail Retain. It may be nil.
	held      atomic.Int32                    // held counts the model versions that Retain currently keeps loaded.
	repo      *models.Repository              // may be nil

	mu sync.Mutex
	// pins is a reference count for each loaded recipe revision, keyed by revision number. An edit that is still being
	// validated has the number 0.
	pins map[int]int
}

func (e *fakeEngine) Prepare(ctx context.Context, r *inspection.Recipe) (inspection.ModelRef, error) {
	if e.prepare != nil {
		if err := e.prepare(ctx, r); err != nil {
			return inspection.ModelRef{}, err
		}
	}
	ref, err := e.refs(r, "")
	if err == nil {
		e.pin(r, 1)
	}
	return ref, err
}

// ref looks up a model version, as the real engine does. If e.repo is nil, every version exists and the active version
// is "1".
func (e *fakeEngine) ref(name, version string) (inspection.ModelRef, error) {
	if e.repo == nil {
		version = cmp.Or(version, "1")
		return inspection.ModelRef{Name: name, Version: version, Digest: "d" + version}, nil
	}
	m, err := e.repo.Get(name, version)
	if err != nil {
		return inspection.ModelRef{}, err
	}
	return m.Ref, nil
}

func (e *fakeEngine) Release(r *inspection.Recipe, _ inspection.ModelRef) {
	if e.release != nil {
		e.release(r)
	}
	e.pin(r, -1)
}

func (e *fakeEngine) PrepareOn(_ context.Context, r *inspection.Recipe, version string) (inspection.ModelRef, error) {
	if e.prepareOn != nil {
		if err := e.prepareOn(r); err != nil {
			return inspection.ModelRef{}, err
		}
	}
	e.pin(r, 1)
	return e.refs(r, version)
}

// refs resolves all models of a recipe as PrepareOn does.
func (e *fakeEngine) refs(r *inspection.Recipe, versions string) (inspection.ModelRef, error) {
	var all []inspection.ModelRef
	for _, s := range r.Models() {
		var version string
		version, versions, _ = strings.Cut(versions, inspection.ModelSeparator)
		ref, err := e.ref(s.Name, cmp.Or(version, s.Version))
		if err != nil {
			return ref, err
		}
		all = append(all, ref)
	}
	return inspection.JoinModels(all...), nil
}

func (e *fakeEngine) Retain(ctx context.Context, name, version string) (inspection.ModelRef, func(), error) {
	if e.hold != nil {
		if err := e.hold(ctx); err != nil {
			return inspection.ModelRef{}, nil, err
		}
	}
	e.held.Add(1)
	ref, err := e.ref(name, version)
	return ref, func() { e.held.Add(-1) }, err
}

func (e *fakeEngine) Models() []inference.Status { return nil }

func (e *fakeEngine) Profile(context.Context, string, string, bool) (device.Profile, error) {
	return device.Profile{}, inspection.ErrUnknownModel
}

func (e *fakeEngine) pin(r *inspection.Recipe, n int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.pins[r.Revision] += n
}

func (e *fakeEngine) pinned(revisions ...int) (pins int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, revision := range revisions {
		pins += e.pins[revision]
	}
	return pins
}

// fixture is a catalog over a real store and a real folder.
type fixture struct {
	*Catalog
	t      *testing.T
	engine *fakeEngine
	dir    string
}

func newFixture(t *testing.T, retireDelay time.Duration) *fixture {
	t.Helper()
	log := slog.New(slog.NewTextHandler(t.Output(), nil))
	st, err := store.Open(t.Context(), store.Config{Dir: t.TempDir()}, log, prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := st.Close(); err != nil {
			t.Error(err)
		}
	})
	s := &fixture{t: t, engine: &fakeEngine{pins: map[int]int{}}, dir: t.TempDir()}
	plant, err := revisions.Open(t.Context(), st, t.TempDir(), log)
	if err != nil {
		t.Fatal(err)
	}
	noModels, err := models.Open()
	if err != nil {
		t.Fatal(err)
	}
	s.Catalog = New(Config{Node: "n", Dir: s.dir}, s.engine, noModels, st, plant, log)
	s.retireDelay = retireDelay
	return s
}

// reopen simulates a node restart by replacing the stopped catalog with a new one.
func (s *fixture) reopen() {
	s.Catalog = New(s.cfg, s.engine, s.models, s.store.Store, s.plant, s.log)
}

func recipeText(name, budget string) string {
	return "name: " + name + "\nmodel: m\nclasses: {\"*\": {reject_at: 0.5}}\nbudget: " + budget + "\n"
}

// commit adds a recipe revision without going through this catalog, as if another node had added it.
func (s *fixture) commit(name, budget string) {
	s.t.Helper()
	s.commitText(recipeText(name, budget))
}

func (s *fixture) commitText(text string) {
	s.t.Helper()
	r, err := recipe.Parse("", []byte(text), nil)
	if err != nil {
		s.t.Fatal(err)
	}
	c := recipe.Change(r, []byte(text))
	c.Base = s.plant.Active(c.Kind, c.Name).Number
	c.Author = "ann"
	c.Reason = "test"
	if _, err := s.plant.Submit(s.t.Context(), c); err != nil {
		s.t.Fatal(err)
	}
}

// write writes the file for recipe "x" with the given time budget. Each `budget` must differ in length from the
// previous one: the file's modification time may not change, so its size has to.
func (s *fixture) write(budget string) {
	s.t.Helper()
	text := recipeText("x", budget)
	path := filepath.Join(s.dir, "x.yaml")
	if err := os.WriteFile(path+".new", []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		s.t.Fatal(err)
	}
}

// revision returns the revision of recipe "x" that a frame would use now, or 0 if the recipe is not ready.
func (s *fixture) revision() int {
	r, _, err := s.Resolve("x")
	if err != nil {
		return 0
	}
	return r.Revision
}

func (s *fixture) unready() []string {
	reasons, _ := s.Readiness()
	return inspection.ProblemTexts(reasons)
}

func (s *fixture) warnings() []string {
	_, warnings := s.Readiness()
	return inspection.ProblemTexts(warnings)
}

func (s *fixture) start() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		s.Run(ctx, 2*time.Millisecond)
		close(done)
	}()
	stop = func() {
		cancel()
		<-done
	}
	s.t.Cleanup(stop)
	return stop
}

func (s *fixture) waitFor(what string, is func() bool) {
	s.t.Helper()
	poll.UntilTrue(s.t, what, is)
}

// Resolve must stop using an old revision as soon as a newer one exists. The test stops the catalog's background loop,
// so that Resolve has to notice this by itself.
func TestKnownRevisionReplacesThePreviousAtOnce(t *testing.T) {
	s := newFixture(t, time.Hour)
	s.commit("x", "1s")
	stop := s.start()
	s.waitFor("revision 1 is active", func() bool { return s.revision() == 1 })
	stop()
	s.commit("x", "20s")
	r, model, err := s.Resolve("x")
	if !errors.Is(err, inspection.ErrNotReady) || r.Budget != 20*time.Second || model != (inspection.ModelRef{}) {
		t.Errorf("got %+v, %v, %v; want the new revision without a model", r, model, err)
	}
}

func TestRevisionThatCannotJudgeHereGivesItsFallbackUntilItCan(t *testing.T) {
	s := newFixture(t, time.Hour)
	var arrived atomic.Bool
	s.engine.prepare = func(_ context.Context, r *inspection.Recipe) error {
		if r.Model.Name == "new" && !arrived.Load() {
			return inspection.ErrUnknownModel
		}
		return nil
	}
	s.commit("x", "1s")
	s.start()
	s.waitFor("revision 1 is active", func() bool { return s.revision() == 1 })
	s.commitText(strings.Replace(recipeText("x", "1s"), "model: m", "model: new", 1))
	if got := <-s.inspect(time.Time{}); !errors.Is(got.err, inspection.ErrNotReady) {
		t.Errorf("a frame got %+v, want ErrNotReady", got)
	}
	if r := s.Recipes()[0]; r.Ready || r.Revision.Number != 2 || len(s.unready()) != 1 {
		t.Errorf("got %+v and the reasons %q, want revision 2, not ready", r, s.unready())
	}
	if s.engine.pinned(1) != 1 {
		t.Error("revision 1 was let go at once: frames that came in under it are still on their way to the engine")
	}
	arrived.Store(true)
	s.ModelsChanged()
	s.waitFor("revision 2 is active", func() bool { return s.revision() == 2 })
}

func TestNewThresholdsDoNotWaitForAnotherRecipesModel(t *testing.T) {
	s := newFixture(t, time.Hour)
	loading := make(chan struct{})
	s.engine.prepare = func(ctx context.Context, r *inspection.Recipe) error {
		if r.Name == "x" {
			return nil
		}
		close(loading)
		<-ctx.Done()
		return ctx.Err()
	}
	s.commit("x", "1s")
	s.commit("y", "1s")
	s.start()
	<-loading
	s.commit("x", "20s")
	s.waitFor("revision 2 is active", func() bool { return s.revision() == 2 })
}

// If the newest revision of a recipe cannot be parsed, the recipe must not be ready. This can happen if a later version
// of Assay wrote the revision.
func TestUnreadableRevisionIsNotReady(t *testing.T) {
	s := newFixture(t, time.Hour)
	s.commit("x", "1s")
	s.start()
	s.waitFor("revision 1 is active", func() bool { return s.revision() == 1 })
	_, err := s.plant.Submit(t.Context(), inspection.ConfigChange{
		Kind:   inspection.RevisionRecipe,
		Name:   "x",
		Base:   1,
		Digest: "later",
		Body:   []byte(recipeText("x", "1s") + "novelty: 1\n"),
		Author: "ann",
		Reason: "test",
	})
	if got := <-s.inspect(time.Time{}); err != nil || !strings.Contains(fmt.Sprint(got.err), "novelty: unknown key") {
		t.Errorf("got %v, and a frame %+v; want its fallback, and why", err, got)
	}
}

func TestReplacedRevisionIsReleasedAfterSwitch(t *testing.T) {
	s := newFixture(t, time.Millisecond)
	s.engine.release = func(r *inspection.Recipe) {
		if now := s.revision(); now != 0 && now <= r.Revision {
			t.Errorf("revision %d was let go while %d was active", r.Revision, now)
		}
	}
	s.write("1s")
	s.start()
	for i, budget := range []string{"20s", "300s", "1s"} { // restoring old content also adds a revision
		s.waitFor("the revision is active", func() bool { return s.revision() == i+1 })
		s.write(budget)
	}
	s.waitFor("the last revision alone is prepared", func() bool {
		return s.revision() == 4 && s.engine.pinned(1) == 0 && s.engine.pinned(2) == 0 && s.engine.pinned(3) == 0
	})
	if got := s.engine.pinned(4); got != 1 {
		t.Errorf("revision 4 has %d pins, want 1", got)
	}
}

func TestRevisionPreparedAfterShutdownIsReleased(t *testing.T) {
	s := newFixture(t, time.Hour)
	loading := make(chan bool)
	loaded := make(chan bool)
	s.engine.prepare = func(context.Context, *inspection.Recipe) error {
		loading <- true
		<-loaded
		return nil
	}
	s.commit("x", "1s")
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		s.Run(ctx, 0)
		close(done)
	}()
	<-loading
	cancel()
	loaded <- true
	<-done
	if s.revision() != 0 || s.engine.pinned(1) != 0 {
		t.Errorf("active %d with %d pins, want none: the node was told to stop", s.revision(), s.engine.pinned(1))
	}
}

// The console suppresses its alarm on a fresh installation. So Fresh must be true only if there has never been a
// recipe, not if the recipes are broken or lost.
func TestOnlyAPlantWithoutAnyRecipeIsFresh(t *testing.T) {
	s := newFixture(t, time.Hour)
	s.start()
	s.waitFor("an empty plant is fresh", s.Fresh)

	s.write("no duration")
	s.waitFor("the faulty file is reported", func() bool { return len(s.warnings()) > 0 })
	if s.Fresh() {
		t.Error("a plant with a faulty recipe file is fresh")
	}
	if err := os.Remove(filepath.Join(s.dir, "x.yaml")); err != nil {
		t.Fatal(err)
	}
	s.waitFor("it is fresh without the file", s.Fresh)

	s.commit("y", "1s")
	if s.Fresh() {
		t.Error("a plant with a revision is fresh")
	}
}

func TestUnreadableDirectoryIsReported(t *testing.T) {
	s := newFixture(t, time.Hour)
	if err := os.Remove(s.dir); err != nil {
		t.Fatal(err)
	}
	stop := s.start()
	s.waitFor("it is a reason",
		func() bool { return strings.Contains(strings.Join(s.unready(), ";"), "recipes.dir cannot be read") })
	if err := os.Mkdir(s.dir, 0o750); err != nil {
		t.Fatal(err)
	}
	s.write("1s")
	s.waitFor("revision 1 is active", func() bool { return s.revision() == 1 })
	if len(s.unready())+len(s.warnings()) != 0 {
		t.Errorf("not ready for %q, warns of %q", s.unready(), s.warnings())
	}
	stop()

	if err := os.RemoveAll(s.dir); err != nil {
		t.Fatal(err)
	}
	s.reopen()
	s.start()
	s.waitFor("revision 1 is active without its file", func() bool { return s.revision() == 1 })
	s.waitForWarning("recipes.dir cannot be read")
}
