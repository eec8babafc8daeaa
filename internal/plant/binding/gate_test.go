package binding

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// record stores a PASS result that is backdated by `ago`. It writes directly to the store, so the Service does not
// learn that the camera uses the recipe.
func (n *testNode) record(station, camera, product string, ago time.Duration) {
	n.t.Helper()
	n.seq++
	e := storetest.Entry(n.seq, inspection.Pass)
	e.Key = inspection.FrameKey{Line: "L", Station: station, Camera: camera, Session: fmt.Sprint("s", n.seq), Seq: 1}
	e.Frame = &inspection.Frame{Key: e.Key, Recipe: product, Serial: e.Frame.Serial}
	e.Received = n.now().Add(-ago)
	e.Image.XXH128 = fmt.Sprintf("%032x", n.seq)
	j, _ := passing{}.Inspect(n.t.Context(), n.job(camera))
	e.Judgement.Recipe = j.Recipe
	e.Judgement.Recipe.Name = product
	e.Judgement.Regions = j.Regions
	must(n.t, n.store.Commit(n.t.Context(), []inspection.Entry{e}))
}

func (n *testNode) wantStopped(tool, more string, want ...string) {
	n.t.Helper()
	draft, err := recipe.Parse("part.yaml", recipeText("t", tool, more), nil)
	must(n.t, err)
	got, err := n.WouldStop(n.t.Context(), draft)
	must(n.t, err)
	if !slices.Equal(got, want) {
		n.t.Errorf("%s with %q would stop %q, want %q", tool, more, got, want)
	}
}

func TestWouldStopNamesOnlyRunningCameras(t *testing.T) {
	n := newNode(t)
	n.wantStopped(ring, typed)
	n.apply("t", ring, typed)
	n.want("a", "")
	n.want("b", otherCamera)
	n.wantStopped(ring, "px_per_mm: 9")
	n.wantStopped(ring, "calibration: tall", "L/S/a")
	must(t, n.show("b", 0))
	n.wantStopped(strings.Replace(ring, "0.15", "0.2", 1), typed)
	n.wantStopped(ring, "px_per_mm: 9", "L/S/a", "L/S/b")
	n.wantStopped(withMaster(", camera: L/S/b"), typed, "L/S/a")
	n.restore()
	n.wantStopped(ring, "px_per_mm: 9")
}

func TestAFirstConstantDoesNotBindToTheQuickerOfTwoCameras(t *testing.T) {
	const grey = "count: {object: dark, min: 1, diameter_px: 20, grey: [20, 60]}"
	n := newNode(t)
	n.apply("t", "count: {object: dark, min: 1, diameter_px: 20}", "")
	n.record("S", "scrapped", "part", 2*inUseFor)
	n.record("S", "a", "part", time.Hour)
	n.wantStopped(grey, "")
	n.record("S", "b", "part", 0)
	n.wantStopped(grey, "", "L/S/a", "L/S/b")

	must(t, n.RecordUsers(t.Context(), "part"))
	n.want("b", "")
	n.apply("t", grey, "")
	n.restart()
	n.want("b", edited)
	must(t, n.show("a", 0))
	n.want("a", "")
}

func TestIntegrationLastUsesFindsCamerasBeyondTheSample(t *testing.T) {
	st, err := storetest.TryOpenShared(t, pgtest.Database(t), "a", t.TempDir())
	must(t, err)
	shared := &testNode{t: t, product: "part"}
	shared.open(st)
	for _, n := range []*testNode{newNode(t), shared} {
		n.apply("t", red, "")
		n.record("old", "replaced", "part", 9*time.Hour)
		n.record("old", "top", "part", 5*time.Hour)
		n.record("old", "side", "other", 5*time.Hour)
		n.record("old", "top", "other", time.Hour)
		n.record("S", "a", "part", 0)
		results, err := n.lastUses(t.Context(), "part", 1)
		must(t, err)
		var got []string
		for _, r := range results {
			got = append(got, r.Frame.Optics().Camera)
		}
		if got = slices.Compact(got); !slices.Equal(got, []string{"L/S/a", "L/old/top", "L/old/replaced"}) {
			t.Errorf("PostgreSQL %t: got the cameras %q", n == shared, got)
		}
	}
}
