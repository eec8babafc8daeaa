package catalog

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/catalog/registry"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

const testManifest = "task: detect\ninputs: [{name: x, layout: NCHW, width: 8, height: 8, color: gray, resize: none}]\n" +
	"output: {decoder: ssd, tensors: {scores: s, boxes: b}}\nlabels: [spot]\n"

// versionsFixture is a catalog with two versions of model "m", of which version 1 is active, and one version of model
// "a".
type versionsFixture struct {
	*fixture
	*Versions
	// warmPeers fakes the other nodes' answers when they are asked to preload a model.
	warmPeers func(ctx context.Context, recipe string) map[string]error
}

// withVersions returns the fixture. The maps contain the files of further models.
func withVersions(t *testing.T, more ...fstest.MapFS) *versionsFixture {
	t.Helper()
	fsys := fstest.MapFS{"m/active": {Data: []byte("1")}}
	for _, files := range more {
		maps.Copy(fsys, files)
	}
	for _, v := range []string{"1", "2"} {
		fsys["m/"+v+"/model.onnx"] = &fstest.MapFile{Data: onnxtest.YOLO(0).File(t)}
		fsys["m/"+v+"/model.yaml"] = &fstest.MapFile{Data: []byte(testManifest + "# " + v)}
	}
	fsys["a/1/model.onnx"] = &fstest.MapFile{Data: onnxtest.YOLO(0).File(t)}
	fsys["a/1/model.yaml"] = &fstest.MapFile{Data: []byte(testManifest)}
	s := &versionsFixture{
		fixture:   newFixture(t, time.Hour),
		warmPeers: func(context.Context, string) map[string]error { return nil },
	}
	found, errFound := models.Open(models.Root{Name: "here", FS: fsys})
	copies, errCopies := models.OpenStore(models.StoreConfig{Dir: t.TempDir()})
	if err := errors.Join(errFound, errCopies); err != nil {
		t.Fatal(err)
	}
	r, err := registry.New(t.Context(), registry.Deps{Plant: s.plant, Store: copies, Found: found, Log: s.log})
	if err != nil {
		t.Fatal(err)
	}
	s.models = r.Repository()
	s.engine.repo = s.models
	s.Versions = NewVersions(s.Catalog, r, s)
	var running sync.WaitGroup
	running.Go(func() { s.Versions.Run(t.Context()) })
	t.Cleanup(running.Wait)
	return s
}

func (s *versionsFixture) WarmModel(ctx context.Context, _ inspection.ModelRef, recipe string) map[string]error {
	return s.warmPeers(ctx, recipe)
}

// activateElsewhere activates a model version without going through this catalog, as if another node had done so.
func (s *versionsFixture) activateElsewhere(ref inspection.ModelRef) {
	s.t.Helper()
	changes, err := s.registry.ActivationChanges(s.registry.Active("m"), ref, inspection.Activation{By: "ann"})
	if err == nil {
		_, err = s.plant.Submit(s.t.Context(), changes...)
	}
	if err != nil {
		s.t.Fatal(err)
	}
	s.registry.Refresh()
}

func (s *versionsFixture) two() inspection.ModelRef {
	return s.registry.Resolve(inspection.ModelSelector{Name: "m", Version: "2"})
}

// recipe adds a recipe with the given name.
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

var byAnn = draft.ReleaseRequest{By: "ann", Reason: "a test"}

// releaseTwo releases a draft that contains only version 2 of model "m".
func (s *versionsFixture) releaseTwo(ctx context.Context) error {
	_, err := s.Release(ctx, draft.New(nil, []inspection.ModelRef{s.two()}), byAnn)
	return err
}

// restore goes back to a recipe's release number `to`. The number 0 undoes the latest release.
func (s *versionsFixture) restore(name string, to int) error {
	latest := len(s.releases(name))
	_, err := s.RestoreRelease(s.t.Context(), name, cmp.Or(to, latest-1), latest, byAnn)
	return err
}

func TestActivateSwitchesAllUnpinnedRecipes(t *testing.T) {
	s := withVersions(t)
	s.recipe("a")
	s.recipe("b")
	s.start()
	s.waitFor("both judge", func() bool { return s.version("a") == "1" && s.version("b") == "1" })
	err := s.releaseTwo(t.Context())
	if err != nil || s.version("a") != "2" || s.version("b") != "2" {
		t.Errorf("got %v; a on %s, b on %s", err, s.version("a"), s.version("b"))
	}
	// Expect 4 pins: two recipes times two model versions. The old version is still pinned, because it is unloaded only
	// after a delay.
	if got := s.engine.pinned(1); got != 4 {
		t.Errorf("%d pins, want 4", got)
	}
}

func TestRecipeWithToolsFollowsEachOfItsModels(t *testing.T) {
	s := withVersions(t)
	s.start()
	apply := func(name, tools string) {
		t.Helper()
		text := "name: " + name + "\nbudget: 1s\nimage: {size: any}\ntools: " + tools +
			"\nregions: [{name: x, tool: x, box: [0, 0, 8, 8]}, {name: y, tool: y, box: [0, 0, 8, 8]}]"
		change := inspection.RecipeChange{YAML: []byte(text), By: "ann", Reason: "a test"}
		if _, _, err := s.ApplyRecipe(t.Context(), change); err != nil {
			t.Fatal(err)
		}
	}
	const classes = "classes: {spot: {reject_at: 0.5}}"
	apply("both", "{x: {model: m, "+classes+"}, y: {model: a, "+classes+"}}")
	apply("pinned", "{x: {model: m, "+classes+"}, y: {model: m@1, "+classes+"}}")
	apply("codes", "{x: {code: {format: qr}}, y: {code: {format: qr}}}")
	err := s.releaseTwo(t.Context())
	if err != nil || s.version("both") != "1+2" || s.version("pinned") != "2+1" {
		t.Errorf("got %v, both on %q and pinned on %q; want 1+2 and 2+1", err, s.version("both"), s.version("pinned"))
	}
	if _, model, err := s.Resolve("codes"); err != nil || model.Digest == "" {
		t.Errorf("a recipe without a model: got %v, %v; want it ready", model, err)
	}
	for model, user := range map[string]string{"a": `"both"`, "m": `"pinned"`} {
		err := s.RemoveModel(t.Context(), inspection.Activation{Model: model, To: "1", By: "ann"})
		if !errors.Is(err, inspection.ErrRefused) || !strings.Contains(err.Error(), user) {
			t.Errorf("remove %s@1: got %v, want a refusal that names %s", model, err, user)
		}
	}
}

// If a new model version fails to load for one recipe, the activation must unload it for all the other recipes too.
func TestActivateRollsBackWhenOneRecipeFails(t *testing.T) {
	s := withVersions(t)
	for _, name := range []string{"a", "b", "c"} {
		s.recipe(name)
	}
	s.start()
	s.waitFor("all judge",
		func() bool { return s.version("a") == "1" && s.version("b") == "1" && s.version("c") == "1" })
	tried := 0
	s.engine.prepareOn = func(r *inspection.Recipe) error {
		if tried++; tried == 3 {
			return errors.New("it does not fit")
		}
		return nil
	}
	err := s.releaseTwo(t.Context())
	if err == nil || !strings.Contains(err.Error(), "it does not fit") {
		t.Errorf("got %v, want the reason", err)
	}
	got := s.engine.pinned(1)
	if got != 3 || s.version("a")+s.version("b")+s.version("c") != "111" || len(s.Activations("m")) != 1 ||
		s.engine.held.Load() != 0 {
		t.Errorf("%d pins, %d held, versions %s %s %s, record %v; want as before",
			got, s.engine.held.Load(), s.version("a"), s.version("b"), s.version("c"), s.Activations("m"))
	}
}

// A recipe that is already broken must not prevent activating a new model version. The new version may even make such a
// recipe work.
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
	if err := s.releaseTwo(t.Context()); err != nil {
		t.Fatal(err)
	}
	if s.version("a") != "2" || s.version("bad") != "" || s.version("mended") != "2" {
		t.Errorf("a on %q, bad on %q, mended on %q; want 2, none, 2",
			s.version("a"), s.version("bad"), s.version("mended"))
	}
}

// The node is not ready until it has tried to load all recipes. After that, a recipe that failed causes only a warning,
// as long as another recipe works.
func TestReadinessToleratesFailedRecipe(t *testing.T) {
	s := withVersions(t)
	loading := make(chan string)
	loaded := make(chan error)
	tried := map[string]bool{}
	s.engine.prepare = func(_ context.Context, r *inspection.Recipe) error {
		if tried[r.Name] { // Fail retries immediately.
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
		got := strings.Join(s.unready(), "; ")
		if !strings.Contains(got, `"draft": not ready: its model is being loaded`) {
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
		t.Errorf("a recipe that comes later: not ready for %q, warns of %q; want ready, and a warning",
			s.unready(), got)
	}
	loaded <- errors.New("unknown model")
	s.waitFor("it was tried",
		func() bool { return strings.Contains(strings.Join(s.warnings(), "; "), `"later": unknown model`) })
}

// Shutdown must cancel a model activation that is in progress, and refuse new activations.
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
		err := s.releaseTwo(context.Background())
		failed <- err
	}()
	<-loading
	stop()
	if err := <-failed; !errors.Is(err, context.Canceled) || len(s.Activations("m")) != 1 {
		t.Errorf("got %v, record %v; want it given up", err, s.Activations("m"))
	}
	if err := s.releaseTwo(t.Context()); !errors.Is(err, inspection.ErrClosed) {
		t.Errorf("after the end: got %v, want ErrClosed", err)
	}
}

// A model version is activated while a recipe revision is still loading. The activation must wait for the load, so that
// the new revision gets the new model too.
func TestActivateWaitsForLoadingRevision(t *testing.T) {
	s := withVersions(t)
	loading := make(chan struct{})
	loaded := make(chan struct{})
	s.engine.prepare = func(context.Context, *inspection.Recipe) error {
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		// The lock should be held here, so lockSwitch should always fail. Try many times, because if the lock were
		// free, select would choose at random between the lock and the cancelled context.
		for range 30 {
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
		err := s.releaseTwo(t.Context())
		done <- err
	}()
	loaded <- struct{}{}
	if err := <-done; err != nil || s.version("a") != "2" {
		t.Errorf("got %v, a on %q; want 2", err, s.version("a"))
	}
}

// A model's only version can be removed even though it is active, unless a recipe uses the model.
func TestRemoveOnlyVersionUnlessInUse(t *testing.T) {
	for _, named := range []bool{true, false} {
		s := withVersions(t)
		if named {
			s.recipe("a")
		}
		s.start()
		if named {
			s.waitFor("it judges", func() bool { return s.version("a") == "1" })
		}
		if err := s.RemoveModel(t.Context(), inspection.Activation{Model: "m", To: "2", By: "ann"}); err != nil {
			t.Fatal(err)
		}
		err := s.RemoveModel(t.Context(), inspection.Activation{Model: "m", To: "1", By: "ann"})
		_, withdrawn := s.models.Get("m", "1")
		const says = `recipe "a" names m: release another one first`
		if named &&
			(!errors.Is(err, inspection.ErrRefused) || !strings.Contains(err.Error(), says) || withdrawn != nil) {
			t.Errorf("named: got %v, %v; want ErrRefused that names the recipe", err, withdrawn)
		}
		if !named && (err != nil || !errors.Is(withdrawn, inspection.ErrUnknownModel)) {
			t.Errorf("not named: got %v, %v; want it removed", err, withdrawn)
		}
	}
}

// judging returns a fixture in which recipe "a" is ready. Each later model load blocks until the test sends on
// `loaded`: nil to let the load succeed, or an error to make it fail.
func judging(t *testing.T) (_ *versionsFixture, loaded chan<- error) {
	s := withVersions(t)
	outcome := make(chan error, 1)
	s.engine.prepare = func(ctx context.Context, _ *inspection.Recipe) error {
		select {
		case err := <-outcome:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	outcome <- nil
	s.recipe("a")
	s.start()
	s.waitFor("it judges", func() bool { return s.version("a") == "1" })
	return s, outcome
}

func TestReplacedVersionDoesNotJudgeWhileTheNewOneLoads(t *testing.T) {
	s, loaded := judging(t)
	s.activateElsewhere(s.two())
	s.waitFor("frames wait", func() bool {
		_, _, err := s.Resolve("a")
		return errors.Is(err, errLoading)
	})
	loaded <- nil
	s.waitFor("version 2 judges", func() bool { return s.version("a") == "2" })
}

func TestWarmVersionTakesOverWithoutLoading(t *testing.T) {
	s, _ := judging(t)
	if err := s.Warm(t.Context(), s.two(), ""); err != nil || s.version("a") != "1" {
		t.Fatalf("got %v, a on %q; want it still on 1", err, s.version("a"))
	}
	s.activateElsewhere(s.two())
	s.waitFor("version 2 judges, and is held no longer", func() bool {
		return s.version("a") == "2" && s.engine.held.Load() == 0
	})
}

func TestWarmRefusesWhatWouldStopARecipe(t *testing.T) {
	s, _ := judging(t)
	s.engine.hold = func(context.Context) error { return inspection.ErrGolden }
	if err := s.Warm(t.Context(), s.two(), ""); !errors.Is(err, inspection.ErrRefused) {
		t.Errorf("got %v, want ErrRefused", err)
	}
}

func TestActivationWaitsForTheOtherNodes(t *testing.T) {
	s, _ := judging(t)
	answer := func(err error) {
		s.warmPeers = func(ctx context.Context, _ string) map[string]error {
			if _, bounded := ctx.Deadline(); !bounded {
				t.Error("the wait has no limit")
			}
			return map[string]error{"b": err}
		}
	}
	answer(inspection.ErrRefused)
	err := s.releaseTwo(t.Context())
	if !errors.Is(err, inspection.ErrRefused) || s.version("a") != "1" || s.engine.held.Load() != 0 {
		t.Errorf("b cannot load it: got %v, a on %q; want a refusal", err, s.version("a"))
	}
	answer(errors.New("it is silent"))
	err = s.releaseTwo(t.Context())
	a := s.registry.Active("m")
	if err != nil || !strings.Contains(a.Warning, "node b was not ready") || s.version("a") != "2" {
		t.Errorf("b is silent: got %+v, %v; want it activated with a warning", a, err)
	}
	answer(inspection.ErrRefused)
	err = s.restore("a", 0)
	if a := s.registry.Active("m"); err != nil || a.Warning == "" || s.version("a") != "1" {
		t.Errorf("a rollback: got %+v, %v; want it done with a warning", a, err)
	}

	s.warmPeers = func(context.Context, string) map[string]error {
		s.activateElsewhere(s.registry.Resolve(inspection.ModelSelector{Name: "m", Version: "1"}))
		return nil
	}
	if err := s.releaseTwo(t.Context()); !errors.Is(err, inspection.ErrStale) || s.version("a") != "1" {
		t.Errorf("another activation came between: got %v, a on %q; want ErrStale", err, s.version("a"))
	}
}

func TestOtherNodesLoadARecipesNewModelFirst(t *testing.T) {
	s := withVersions(t)
	s.recipe("a")
	s.start()
	s.waitFor("it judges", func() bool { return s.version("a") == "1" })
	// Each time the peers are asked to preload a model, note in `asked` which model version recipe "a" is using at that
	// moment.
	var asked []string
	s.warmPeers = func(_ context.Context, recipe string) map[string]error {
		if recipe != "" {
			asked = append(asked, s.version("a"))
		}
		return nil
	}
	for i, text := range []string{recipeText("a", "2s"), strings.Replace(recipeText("a", "2s"), ": m\n", ": m@2\n", 1)} {
		change := inspection.RecipeChange{YAML: []byte(text), Base: i + 1, By: "ann", Reason: "a test"}
		if _, _, err := s.ApplyRecipe(t.Context(), change); err != nil {
			t.Fatal(err)
		}
	}
	if !slices.Equal(asked, []string{"1"}) || s.version("a") != "2" {
		t.Errorf("asked at %q, a on %q; want one request, before the switch to 2", asked, s.version("a"))
	}
}

func TestWarmGivesUpOnANodeThatIsCutOff(t *testing.T) {
	tries := 0
	err := retryUnready(t.Context(), time.Nanosecond, func() error {
		if tries++; time.Duration(tries)*sourceRetry > recipeWait {
			t.Fatal("it keeps the command waiting")
		}
		return inspection.ErrNotReady
	})
	if !errors.Is(err, inspection.ErrNotReady) || tries < 2 {
		t.Errorf("got %v after %d tries, want ErrNotReady after several", err, tries)
	}
}
