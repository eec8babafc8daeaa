package catalog

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const recipeBytes = 100

func (e *fakeEngine) Memory(*inspection.Recipe, inspection.ModelRef) inspection.MemoryCost {
	return inspection.MemoryCost{Own: recipeBytes}
}

// smallNode is a catalog with the recipes a, b, c and x, and enough memory for four and a half recipes.
type smallNode struct {
	*fixture
	demand atomic.Pointer[Demand]
	other  atomic.Int64 // memory in use for things other than recipes
	rounds atomic.Int64 // rounds counts how often the loader has asked for the demand.
}

func newSmallNode(t *testing.T) *smallNode {
	s := &smallNode{fixture: newFixture(t, 0)}
	s.recentUse = 0
	s.demand.Store(&Demand{})
	s.cfg.Memory = Memory{
		Limit: 4.5 * recipeBytes,
		Used:  func() int64 { return s.other.Load() + int64(recipeBytes*len(s.loaded())) },
		Demand: func() Demand {
			s.rounds.Add(1)
			return *s.demand.Load()
		},
	}
	for _, name := range "abcx" {
		s.commit(string(name), "1s")
	}
	return s
}

func (s *smallNode) loaded() (names string) {
	for _, r := range s.Recipes() {
		if r.Warm() {
			names += r.Recipe.Name
		}
	}
	return names
}

func (s *smallNode) waitLoaded(names string) {
	s.t.Helper()
	s.waitFor("the loaded recipes are "+names, func() bool {
		s.needed.Notify() // wake the loader without waiting for its next tick
		return s.loaded() == names && s.engine.pinned(1) == len(names)
	})
}

func TestRecipesThatWereUnusedLongestAreUnloaded(t *testing.T) {
	s := newSmallNode(t)
	s.start()
	s.waitLoaded("abcx")
	for i, name := range "bxac" {
		s.lastUse.Store(string(name), time.Unix(int64(i), 0))
	}
	s.other.Store(2 * recipeBytes)
	s.waitLoaded("ac")
	if faults := append(s.unready(), s.warnings()...); len(faults) > 0 {
		t.Errorf("got %q, want no fault", faults)
	}

	s.demand.Store(&Demand{Own: []string{"b", "x"}})
	s.waitLoaded("bx")
	s.other.Store(9 * recipeBytes)
	s.waitForWarning("models.memory_limit")
	s.waitLoaded("bx")

	s.other.Store(0)
	s.waitLoaded("abcx")
}

func TestFrameLoadsItsRecipe(t *testing.T) {
	s := newSmallNode(t)
	s.recentUse = time.Hour
	s.other.Store(9 * recipeBytes)
	s.start()
	s.waitFor("the node has started", s.StartupDone)
	s.waitLoaded("")
	if got := <-s.inspect(time.Time{}); got.err != nil || got.j.Model.Name != "m" {
		t.Errorf("got %+v, want the frame judged", got)
	}
	s.waitLoaded("x")
}

func TestNodeIsReadyWithTheRecipesOfItsJobOrders(t *testing.T) {
	s := newSmallNode(t)
	s.demand.Store(&Demand{Own: []string{"x"}, Ordered: []string{"x"}})
	loads := make(chan struct{})
	if err := os.WriteFile(filepath.Join(s.dir, "y.yaml"), []byte(recipeText("y", "1s")), 0o600); err != nil {
		t.Fatal(err)
	}
	s.engine.prepare = func(ctx context.Context, r *inspection.Recipe) error {
		if r.Name == "y" { // Make the validation of the new recipe file hang.
			<-ctx.Done()
		}
		select {
		case <-loads:
		case <-ctx.Done():
		}
		return ctx.Err()
	}
	s.start()
	s.waitFor("it waits for x", func() bool { return strings.HasPrefix(strings.Join(s.unready(), ""), `recipe "x"`) })
	loads <- struct{}{}
	s.waitLoaded("x")
	s.waitFor("it is ready", func() bool { return len(s.unready()) == 0 })
	close(loads)
	s.waitLoaded("abcx")
}

func TestFrameDoesNotWaitForAnIdleRecipesModel(t *testing.T) {
	s := newSmallNode(t)
	s.recentUse = time.Hour
	var loads atomic.Int32
	s.engine.prepare = func(ctx context.Context, _ *inspection.Recipe) error {
		if loads.Add(1) == 1 {
			<-ctx.Done()
		}
		return ctx.Err()
	}
	s.start()
	s.waitFor("a is being loaded", func() bool { return loads.Load() == 1 })
	if got := <-s.inspect(time.Now().Add(time.Minute)); got.err != nil {
		t.Fatal(got.err)
	}
	s.waitLoaded("abcx")
}

func TestUntriedRecipesMakeNoBrokenNodeReady(t *testing.T) {
	s := newSmallNode(t)
	s.other.Store(9 * recipeBytes)
	s.demand.Store(&Demand{Own: []string{"x"}, Ordered: []string{"x"}})
	s.engine.prepare = func(context.Context, *inspection.Recipe) error { return inspection.ErrUnavailable }
	s.start()
	s.waitFor("the node has started", s.StartupDone)
	if len(s.unready()) == 0 {
		t.Error("it is ready, and all that it has tried has failed")
	}
}

// settle lets the loader make several rounds, so that a test can check that nothing more happens.
func (s *smallNode) settle() {
	rounds := s.rounds.Load()
	s.waitFor("the loader has made more rounds", func() bool {
		s.needed.Notify()
		return s.rounds.Load() > rounds+50
	})
}

func TestRecipesOfOtherNodesStayOnlyAsFarAsTheyFit(t *testing.T) {
	s := newSmallNode(t)
	s.start()
	s.waitLoaded("abcx")
	s.demand.Store(&Demand{Own: []string{"x"}, Running: []string{"c", "x"}})
	s.other.Store(2 * recipeBytes)
	s.waitLoaded("cx")
	s.other.Store(3 * recipeBytes)
	s.waitLoaded("x")
	s.settle()
	if faults := append(s.unready(), s.warnings()...); len(faults) > 0 {
		t.Errorf("got %q, want no fault", faults)
	}

	// When there is room for one more recipe, the running one gets it.
	s.other.Store(2 * recipeBytes)
	s.waitLoaded("cx")
	// An idle recipe makes room for one that starts to run.
	s.demand.Store(&Demand{Own: []string{"x"}, Running: []string{"b", "x"}})
	s.waitLoaded("bx")
}

func TestRecipeStaysForAPeerOrACameraWhateverTheLimit(t *testing.T) {
	s := newSmallNode(t)
	s.other.Store(9 * recipeBytes)
	s.start()
	s.waitFor("the node has started", s.StartupDone)
	s.waitLoaded("")
	(&Versions{catalog: s.Catalog}).KeepRecipes([]string{"b", "unknown"})
	s.Need("c")
	s.waitLoaded("bc")
	s.waitForWarning("models.memory_limit")
	s.waitLoaded("bc")
	s.keptUntil.Clear()
	s.waitLoaded("")

	// A camera that names its recipe in each frame keeps that recipe until the camera leaves.
	camera := inspection.CameraName{Line: "l", Station: "s", Camera: "top"}
	s.demand.Store(&Demand{Cameras: []inspection.CameraName{camera}})
	s.settle()
	s.lastRecipe.Store(camera, "a")
	s.waitLoaded("a")
	s.demand.Store(&Demand{})
	s.waitLoaded("")
}

func TestRecipeThatIsLargerThanEstimatedIsNotLoadedOverAndOver(t *testing.T) {
	s := newSmallNode(t)
	s.demand.Store(&Demand{Own: []string{"a", "b", "c"}, Running: []string{"x"}})
	used := s.cfg.Memory.Used
	s.cfg.Memory.Used = func() int64 { return used() + int64(recipeBytes*strings.Count(s.loaded(), "x")) }
	var loads atomic.Int32
	s.engine.prepare = func(_ context.Context, r *inspection.Recipe) error {
		if r.Name == "x" {
			loads.Add(1)
		}
		return nil
	}
	s.start()
	s.waitFor("x has been loaded again", func() bool {
		s.needed.Notify()
		return loads.Load() >= 2
	})
	s.settle()
	s.waitLoaded("abc")
	if got := loads.Load(); got != 2 {
		t.Errorf("x was loaded %d times, want 2", got)
	}
}

func TestNodeThatHasUnloadedARecipeOnlyFetchesItsNewModel(t *testing.T) {
	s := withVersions(t)
	s.cfg.Memory = Memory{Limit: 1, Used: func() int64 { return 2 }}
	s.recipe("a")
	s.start()
	s.waitFor("the node has started", s.StartupDone)
	for _, recipe := range []string{"", "a"} {
		err := s.Warm(t.Context(), s.two(), recipe)
		if held := s.engine.held.Load(); err != nil || held != 0 || s.engine.pinned(1) != 0 {
			t.Errorf("for recipe %q: got %v and %d loaded models, want none", recipe, err, held)
		}
	}

	// A release that begins at such a node still waits for the other nodes, and leaves the recipe unloaded.
	var asked []string
	s.warmPeers = func(_ context.Context, recipe string) map[string]error {
		asked = append(asked, recipe)
		return nil
	}
	if err := s.releaseTwo(t.Context()); err != nil || s.engine.pinned(1) != 0 {
		t.Errorf("got %v and %d loaded recipes, want none", err, s.engine.pinned(1))
	}
	text := strings.Replace(recipeText("a", "1s"), ": m\n", ": m@1\n", 1)
	change := inspection.RecipeChange{YAML: []byte(text), Base: 1, By: "ann", Reason: "a test"}
	if _, _, err := s.ApplyRecipe(t.Context(), change); err != nil || !slices.Equal(asked, []string{"", "a"}) {
		t.Errorf("got %v, and the other nodes were asked for %q; want the activation and then recipe a", err, asked)
	}
}
