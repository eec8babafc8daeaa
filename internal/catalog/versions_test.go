package catalog

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

const testManifest = "task: detect\ninputs: [{name: x, layout: NCHW, width: 8, height: 8, color: gray, resize: none}]\n" +
	"output: {decoder: ssd, tensors: {scores: s, boxes: b}}\nlabels: [spot]\n"

// withVersions returns a fixture with two versions of model m. Version 1 is active.
func withVersions(t *testing.T) *fixture {
	t.Helper()
	fsys := fstest.MapFS{"m/active": {Data: []byte("1")}}
	for _, v := range []string{"1", "2"} {
		fsys["m/"+v+"/model.onnx"] = &fstest.MapFile{Data: []byte("g" + v)}
		fsys["m/"+v+"/model.yaml"] = &fstest.MapFile{Data: []byte(testManifest)}
	}
	dir := t.TempDir()
	repo, err := models.OpenWritable(
		models.WritableConfig{
			Dir:      filepath.Join(dir, "models"),
			Record:   filepath.Join(dir, "activations.jsonl"),
			MaxBytes: 1 << 20,
		},
		models.Root{Name: "here", FS: fsys},
	)
	if err != nil {
		t.Fatal(err)
	}
	s := newFixture(t, time.Hour)
	s.models = repo
	return s
}

// recipe adds a recipe of its own name.
func (s *fixture) recipe(name string) {
	s.t.Helper()
	s.commit(name, "1s")
}

func (s *fixture) version(name string) string {
	_, m, err := s.Resolve(name)
	if err != nil {
		return ""
	}
	return m.Version
}

var toTwo = inspection.Activation{Model: "m", To: "2", By: "ann"}

func TestActivateSwitchesAllUnpinnedRecipes(t *testing.T) {
	s := withVersions(t)
	s.recipe("a")
	s.recipe("b")
	s.start()
	s.waitFor("both judge", func() bool { return s.version("a") == "1" && s.version("b") == "1" })
	if _, changed, err := s.Activate(
		t.Context(),
		toTwo,
	); err != nil || !changed || s.version("a") != "2" ||
		s.version("b") != "2" {
		t.Errorf("got %v, %v; a on %s, b on %s", changed, err, s.version("a"), s.version("b"))
	}
	if got := s.engine.pinned(1); got != 4 { // two recipes on two versions: the old one is not retired yet
		t.Errorf("%d pins, want 4", got)
	}
}

// If a version fails for one recipe, it is released for all of them.
func TestActivateRollsBackWhenOneRecipeFails(t *testing.T) {
	s := withVersions(t)
	for _, name := range []string{"a", "b", "c"} {
		s.recipe(name)
	}
	s.start()
	s.waitFor(
		"all judge",
		func() bool { return s.version("a") == "1" && s.version("b") == "1" && s.version("c") == "1" },
	)
	tried := 0
	s.engine.prepareOn = func(r *inspection.Recipe) error {
		if tried++; tried == 3 {
			return errors.New("it does not fit")
		}
		return nil
	}
	_, _, err := s.Activate(t.Context(), toTwo)
	if err == nil || !strings.Contains(err.Error(), "it does not fit; version 1 stays active") {
		t.Errorf("got %v, want why and what stays", err)
	}
	if got := s.engine.pinned(
		1,
	); got != 3 || s.version("a")+s.version("b")+s.version("c") != "111" || len(s.Activations("m")) != 0 ||
		s.engine.held != 0 {
		t.Errorf(
			"%d pins, %d held, versions %s %s %s, record %v; want as before",
			got,
			s.engine.held,
			s.version("a"),
			s.version("b"),
			s.version("c"),
			s.Activations("m"),
		)
	}
}

// A recipe that already fails does not block an activation, and an activation can fix a recipe.
func TestActivateIgnoresFailingRecipe(t *testing.T) {
	s := withVersions(t)
	s.engine.prepare = func(_ context.Context, r *inspection.Recipe) error {
		if active, _ := s.models.Get("m", ""); r.Name == "bad" || r.Name == "mended" && active.Ref.Version == "1" {
			return errors.New("no template")
		}
		return nil
	}
	for _, name := range []string{"a", "bad", "mended"} {
		s.recipe(name)
	}
	s.start()
	s.waitFor("all were tried", func() bool {
		return s.version("a") == "1" && len(s.unready()) == 0 && len(s.warnings()) == 2
	})
	s.engine.prepareOn = func(r *inspection.Recipe) error {
		if r.Name == "bad" {
			return errors.New("no template")
		}
		return nil
	}
	if _, _, err := s.Activate(t.Context(), toTwo); err != nil {
		t.Fatal(err)
	}
	if s.version("a") != "2" || s.version("bad") != "" || s.version("mended") != "2" {
		t.Errorf(
			"a on %q, bad on %q, mended on %q; want 2, none, 2",
			s.version("a"),
			s.version("bad"),
			s.version("mended"),
		)
	}
}

// A failed recipe is a warning while another one is ready. During startup loading the node is not ready.
func TestReadinessToleratesFailedRecipe(t *testing.T) {
	s := withVersions(t)
	loading := make(chan string)
	loaded := make(chan error)
	tried := map[string]bool{}
	s.engine.prepare = func(_ context.Context, r *inspection.Recipe) error {
		if tried[r.Name] { // a retry
			return errors.New("unknown model")
		}
		tried[r.Name] = true
		loading <- r.Name
		return <-loaded
	}
	s.recipe("a")
	s.recipe("draft")
	s.start()
	for _, name := range []string{"a", "draft"} {
		if got := <-loading; got != name {
			t.Fatalf("recipe %s is loaded, want %s", got, name)
		}
		if got := strings.Join(
			s.unready(),
			"; ",
		); !strings.Contains(
			got,
			`"draft": not ready: its model is being loaded`,
		) {
			t.Errorf("while %s is loaded the node is not ready for %q, want that draft is being loaded", name, got)
		}
		if name == "a" {
			loaded <- nil
		}
	}
	loaded <- errors.New("unknown model")
	s.waitFor("it is ready", func() bool { return len(s.unready()) == 0 })
	if got := s.warnings(); len(got) != 1 || !strings.Contains(got[0], `"draft": unknown model`) {
		t.Errorf("warns of %q, want the draft and why", got)
	}

	s.recipe("later")
	<-loading
	if got := s.warnings(); len(s.unready()) != 0 || len(got) != 2 ||
		!strings.Contains(got[1], `"later": not ready: its model is being loaded`) {
		t.Errorf(
			"a recipe that comes later: not ready for %q, warns of %q; want ready, and a warning",
			s.unready(),
			got,
		)
	}
	loaded <- errors.New("unknown model")
	s.waitFor(
		"it was tried",
		func() bool { return strings.Contains(strings.Join(s.warnings(), "; "), `"later": unknown model`) },
	)
}

// Shutdown cancels an activation in flight and refuses new ones.
func TestShutdownCancelsActivation(t *testing.T) {
	s := withVersions(t)
	s.recipe("a")
	stop := s.start()
	s.waitFor("it judges", func() bool { return s.version("a") == "1" })
	loading := make(chan struct{})
	s.engine.hold = func(ctx context.Context) error {
		close(loading)
		<-ctx.Done()
		return ctx.Err()
	}
	failed := make(chan error, 1)
	go func() {
		_, _, err := s.Activate(context.Background(), toTwo)
		failed <- err
	}()
	<-loading
	stop()
	if err := <-failed; !errors.Is(err, context.Canceled) || len(s.Activations("m")) != 0 {
		t.Errorf("got %v, record %v; want it given up", err, s.Activations("m"))
	}
	if _, _, err := s.Activate(t.Context(), toTwo); !errors.Is(err, inspection.ErrClosed) {
		t.Errorf("after the end: got %v, want ErrClosed", err)
	}
}

// An activation waits for a revision that is loading, and then switches that revision too.
func TestActivateWaitsForLoadingRevision(t *testing.T) {
	s := withVersions(t)
	loading := make(chan struct{})
	loaded := make(chan struct{})
	s.engine.prepare = func(context.Context, *inspection.Recipe) error {
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		for range 30 { // select would take a free lock about every second time
			if done, err := s.lockSwitch(cancelled); err == nil {
				t.Error("an activation may overtake the revision")
				done()
			}
		}
		loading <- struct{}{}
		<-loaded
		return nil
	}
	s.recipe("a")
	s.start()
	<-loading
	done := make(chan error, 1)
	go func() {
		_, _, err := s.Activate(t.Context(), toTwo)
		done <- err
	}()
	loaded <- struct{}{}
	if err := <-done; err != nil || s.version("a") != "2" {
		t.Errorf("got %v, a on %q; want 2", err, s.version("a"))
	}
}

// The only version of a model is removed although it is active, unless a recipe names the model.
func TestRemoveOnlyVersionUnlessInUse(t *testing.T) {
	for _, named := range []bool{true, false} {
		dir := t.TempDir()
		at := filepath.Join(dir, "models", "m", "1")
		if err := os.MkdirAll(at, 0o750); err != nil {
			t.Fatal(err)
		}
		for name, text := range map[string]string{"model.onnx": "g", "model.yaml": testManifest} {
			if err := os.WriteFile(filepath.Join(at, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		repo, err := models.OpenWritable(
			models.WritableConfig{
				Dir:      filepath.Join(dir, "models"),
				Record:   filepath.Join(dir, "activations.jsonl"),
				MaxBytes: 1 << 20,
			},
		)
		if err != nil {
			t.Fatal(err)
		}
		s := newFixture(t, time.Hour)
		s.models = repo
		if named {
			s.recipe("a")
		}
		s.start()
		if named {
			s.waitFor("it judges", func() bool { return s.version("a") == "1" })
		}
		err = s.RemoveModel(t.Context(), "m", "1")
		_, withdrawn := repo.Get("m", "1")
		if named &&
			(!errors.Is(err, inspection.ErrRefused) || !strings.Contains(
				err.Error(), `recipe "a" names m: activate another one first`,
			) || withdrawn != nil) {
			t.Errorf("named: got %v, %v; want ErrRefused that names the recipe", err, withdrawn)
		}
		if !named && (err != nil || !errors.Is(withdrawn, inspection.ErrUnknownModel)) {
			t.Errorf("not named: got %v, %v; want it removed", err, withdrawn)
		}
	}
}
