package binding

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	_ "github.com/assay-vision/assay/inference/tools/brightness"
	_ "github.com/assay-vision/assay/inference/tools/colour"
	_ "github.com/assay-vision/assay/inference/tools/count"
	_ "github.com/assay-vision/assay/inference/tools/gauge"
	_ "github.com/assay-vision/assay/inference/tools/model"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/calibration"
	"github.com/assay-vision/assay/internal/plant/revisions"
	"github.com/assay-vision/assay/internal/store"
)

const (
	ring = "gauge: {measure: diameter, object: dark, unit: mm, nominal: 24, tolerance: 0.15, max_deviation: 0.1, " +
		"caliper: {pick: strongest}, grey_outside: [0, 255]}"
	red   = "colour: {lab: [39, 56, 38], max_delta_e: 4}"
	sized = "classes: {dent: {reject_at: 0.5, min_size_mm: 1}}"
	typed = "px_per_mm: 10"
)

var quiet = slog.New(slog.DiscardHandler)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// testNode is a Service with a real store and one current recipe. Inspection is faked so that every frame passes.
type testNode struct {
	*Service
	t       testing.TB
	dir     string
	view    string
	product string // the name of the recipe
	serial  string // the serial number that each camera reports
	seq     uint64
	shown   *inspection.Result // shown replaces the result of the known part, unless it is nil.
}

func newNode(t testing.TB) *testNode {
	n := &testNode{t: t, dir: t.TempDir(), product: "part"}
	n.restart()
	t.Cleanup(func() { _ = n.store.Close() })
	return n
}

func (n *testNode) restart() {
	if n.Service != nil {
		must(n.t, n.store.Close())
	}
	st, err := store.Open(n.t.Context(), store.Config{Dir: n.dir}, quiet, prometheus.NewRegistry())
	must(n.t, err)
	n.open(st)
}

func (n *testNode) open(st *store.Store) {
	plant, err := revisions.Open(n.t.Context(), st, n.t.TempDir(), quiet)
	must(n.t, err)
	n.Service, err = Open(n.t.Context(), st, plant, calibration.NewRevisions(plant), quiet)
	must(n.t, err)
}

func (n *testNode) restore() {
	must(n.t, os.WriteFile(filepath.Join(n.dir, "RESTORED"), nil, 0o600))
	n.restart()
}

func (n *testNode) revise(c inspection.ConfigChange) int {
	c.Base = n.plant.Active(c.Kind, c.Name).Number
	c.Author = "Li"
	c.Reason = "a test"
	active, err := n.plant.Submit(n.t.Context(), c)
	must(n.t, err)
	return active[0].Number
}

func recipeText(name, tool, more string) []byte {
	const format = "name: part\nbudget: 1s\nimage: {size: [99, 99]}\n" +
		"regions: [{name: r, tool: %s, box: [0, 0, 99, 99]}]\ntools: {%[1]s: {%s}}\n%s"
	if name == "" {
		return []byte("name: part\nbudget: 1s\nimage: {size: [99, 99]}\n" + tool + "\n" + more)
	}
	return fmt.Appendf(nil, format, name, tool, more)
}

// apply activates a new recipe revision with a single tool. The tool is called `name`, and `tool` contains its YAML
// settings. If name is empty, there is no tool, and that YAML goes at the top level of the recipe.
func (n *testNode) apply(name, tool, more string) {
	n.applyText(bytes.Replace(recipeText(name, tool, more), []byte("part"), []byte(n.product), 1))
}

func (n *testNode) applyText(text []byte) {
	r, err := recipe.Parse("part.yaml", text, nil)
	must(n.t, err)
	n.revise(recipe.Change(r, text))
}

// calibrate adds a calibration for camera "a" and returns its revision number.
func (n *testNode) calibrate(name string) int {
	c := inspection.ConfigChange{Kind: inspection.RevisionCalibration, Name: "L/S/a", Body: []byte(`{"fit": {}}`)}
	c.Digest = fmt.Sprintf("%064d%s", len(n.plant.History(c.Kind, c.Name)), name)
	return n.revise(c)
}

func (n *testNode) job(camera string) inspection.Job {
	job := inspection.Job{Recipe: n.active(n.product)}
	job.Frame.Key = inspection.FrameKey{Line: "L", Station: "S", Camera: camera}
	if camera == folder {
		job.Frame.Key.Line = "samples"
	}
	job.Frame.CameraSerial = n.serial
	job.Frame.View = n.view
	job.Frame.CameraSettings = job.Recipe.SettingsFor(n.view)
	job.Frame.Calibration = n.CalibrationAt(job.Recipe, &job.Frame, inspection.CaptureTime{})
	return job
}

type passing struct{}

func (passing) Inspect(_ context.Context, job inspection.Job) (inspection.Judgement, error) {
	j := inspection.Judgement{Verdict: inspection.Pass, Source: inspection.SourceModel, Recipe: job.Recipe.Ref()}
	for _, g := range job.Recipe.Regions {
		j.Regions = append(j.Regions, inspection.RegionResult{Name: g.Name, Tool: g.Tool, Verdict: inspection.Pass})
	}
	return j, nil
}

func (n *testNode) judge(job inspection.Job, want cause) {
	n.t.Helper()
	j, err := n.Guard(passing{}).Inspect(n.t.Context(), job)
	must(n.t, err)
	if (j.Verdict == inspection.Pass) != (want == "") || !strings.Contains(j.Detail, explanations[want]) {
		n.t.Errorf("camera %s: got %v (%s), want the cause %q", job.Frame.Key.Camera, j.Verdict, j.Detail, want)
	}
}

// want judges a frame from the named camera, and checks that it is refused for cause c. An empty cause means that the
// frame must pass. Afterwards it saves the service's state to the database.
func (n *testNode) want(camera string, c cause) {
	n.t.Helper()
	n.judge(n.job(camera), c)
	n.saveAll(n.t.Context())
}

// show simulates an operator who confirms the tools for a camera by presenting a known part, 24 mm wide and of the
// expected colour. Every measurement of the part is wrong by offBy.
func (n *testNode) show(camera string, offBy float64) error {
	job := n.job(camera)
	j, _ := passing{}.Inspect(n.t.Context(), job)
	for name, truth := range map[string]float64{"diameter": 24, "brightness": 24, "delta_e": 0} {
		v := inspection.Value{Name: name, Number: new(truth + offBy)}
		for i := range j.Regions {
			j.Regions[i].Values = append(j.Regions[i].Values, v)
		}
	}
	j.Facts = &inspection.ImageFacts{Width: int(10 * (24 + offBy))}
	rejudge := func(
		context.Context,
		string,
		inspection.ResultID,
	) (inspection.Judgement, *inspection.Recipe, inspection.Optics, error) {
		return j, job.Recipe, job.Frame.Optics(), nil
	}
	result := cmp.Or(n.shown, &inspection.Result{Frame: job.Frame, Received: n.store.WallClock()})
	truth := map[string]float64{toolRegions(job.Recipe, n.view)[0].Name: 24}
	_, err := n.confirm(n.t.Context(), rejudge, result, truth, "Li")
	return err
}

func withMaster(keys string) string {
	return strings.Replace(ring, "{", "{masters: [{size: 24, reading: 240"+keys+"}], ", 1)
}

func TestEachConstantHoldsForItsCamera(t *testing.T) {
	for _, c := range []struct {
		name, tool string
		tooFarOff  float64
	}{
		{"a typed scale", ring, 0.04},
		{"a size in pixels", inPixels, 0.04},
		{"a master from a file", withMaster(""), -0.04},
		{"a master from the camera", withMaster(", camera: L/S/a"), 0.04},
		{"a minimum size", "model: m, " + sized, -0.6},
		{"a colour", red, 2.1},
		{"a brightness", "brightness: {min: 10, max: 60}", 6},
		{"grey levels", "count: {object: dark, min: 1, diameter_px: 20, grey: [20, 60]}", 0},
		{"a threshold", "count: {object: dark, min: 1, diameter_px: 20, threshold: 99}", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := newNode(t)
			n.apply("t", c.tool, typed)
			evaluation := n.job("b")
			evaluation.Frame.Simulated = true
			n.judge(evaluation, "")
			n.want("a", "")
			n.restart()
			if c.tooFarOff != 0 && n.show("b", c.tooFarOff) == nil {
				t.Error("a part that measures wrongly has confirmed the camera")
			}
			n.want("b", otherCamera)
			must(t, n.show("b", c.tooFarOff/2))
			n.want("b", "")
			n.want("a", "")

			n.restore()
			n.restart()
			n.want("a", restored)
			must(t, n.show("a", 0))
			n.restart()
			n.want("a", "")
			n.want("b", restored)
		})
	}
}

func TestTheScaleOfARecipeWithoutToolsIsBound(t *testing.T) {
	n := newNode(t)
	n.apply("", "model: m\n"+sized, typed)
	n.want("a", "")
	n.want("b", otherCamera)
	n.want("a", "")
	if n.show("b", -1) == nil {
		t.Error("a scale that is 4 % off was confirmed")
	}
	must(t, n.show("b", 0))
	n.want("b", "")
}

func TestToolsWithoutConstantsWorkAtAnyCamera(t *testing.T) {
	n := newNode(t)
	const angle = "gauge: {measure: angle, unit: px, nominal: 10, tolerance: 1, caliper: {}, " +
		"from: {shape: edge, object: dark, grey_outside: [0, 255], box: [0, 0, 40, 99]}, " +
		"to: {shape: edge, object: dark, grey_outside: [0, 255], box: [50, 0, 99, 99]}}"
	for _, tool := range []string{angle, "count: {object: dark, min: 1, diameter_px: 20}"} {
		n.apply("t", tool, typed)
		n.want("a", "")
		n.want("b", "")
	}
}

func TestBindingsFollowEditsAndRollbacks(t *testing.T) {
	n := newNode(t)
	n.apply("old", ring, "px_per_mm: 9")
	n.want("a", "")
	n.apply("t", ring, typed)
	n.want("b", otherCamera)
	n.want("a", "")
	must(t, n.show("b", 0))

	n.apply("t", strings.Replace(ring, "0.15", "0.2", 1), typed)
	n.want("a", "")
	n.want("b", "")
	n.apply("t", ring, "px_per_mm: 9.9")
	must(t, n.show("b", 0))
	n.want("a", edited)
	n.apply("t", ring, typed)
	n.want("a", "")
}

func TestOnlyANamedViewHasACameraOfItsOwn(t *testing.T) {
	n := newNode(t)
	n.apply("t", ring, typed)
	n.view = "top"
	n.want("a", "")
	n.view = "side"
	n.want("b", otherCamera)
	n.apply("t", ring, "px_per_mm: {top: 10, side: 10}")
	n.want("b", "")
	n.want("a", otherCamera)
	n.view = "top"
	n.want("b", otherCamera)
}

func TestAnImportedRecipeNeverBindsByUse(t *testing.T) {
	n := newNode(t)
	n.apply("t", red, "imported: true")
	n.want("a", imported)
	n.apply("t", red, "")
	n.want("a", imported)
	must(t, n.show("a", 0))
	n.want("a", "")
}

func TestACalibrationConcernsOnlyItsProducts(t *testing.T) {
	n := newNode(t)
	uses := func(revision int, c cause) {
		t.Helper()
		if got := n.job("a").Frame.Calibration; got != revision {
			t.Errorf("got calibration %d, want %d", got, revision)
		}
		n.want("a", c)
	}
	n.apply("t", ring, typed)
	n.calibrate("")
	uses(0, "")
	n.apply("t", ring, typed+"\ncalibration: tall")
	uses(0, noCalibration)
	if n.show("a", 0) == nil {
		t.Error("a known part has made up for a missing calibration")
	}
	tall := n.calibrate("tall")
	must(t, n.show("a", 0))
	n.calibrate("flat")
	unnamed := n.calibrate("")
	uses(tall, "")
	uses(n.calibrate("tall"), opticsChanged)

	n.apply("t", withMaster(fmt.Sprint(", camera: L/S/a, calibration: ", unnamed)), typed)
	uses(unnamed, "")
	n.restore()
	uses(unnamed, restored)
	unnamed = n.calibrate("")
	n.apply("t", withMaster(fmt.Sprint(", camera: L/S/a, calibration: ", unnamed)), typed)
	uses(unnamed, "")
}

func TestANewRecipeDoesNotTrustARestoredCalibration(t *testing.T) {
	n := newNode(t)
	n.calibrate("")
	n.restore()
	n.apply("t", ring, "")
	n.want("a", restored)
}

// A recipe is bound to the first camera that uses it. During a database outage, two nodes may each bind a different
// camera. The node that saves first wins, and the other node should show a warning.
func TestTheLaterOfTwoProvisionalBindingsEndsWithAWarning(t *testing.T) {
	first := newNode(t)
	first.apply("t", red, "")
	second := &testNode{t: t, product: "part"}
	second.open(first.store)
	second.judge(second.job("b"), "")
	first.want("a", "")
	second.saveAll(t.Context())
	second.want("b", otherCamera)
	second.want("a", "")
	if got := fmt.Sprint(second.warnings(t.Context())); !strings.Contains(got, "check the parts that it has passed") {
		t.Errorf("got the warnings %s", got)
	}
}

// BenchmarkBoundFrame measures the per-frame cost of checking that a recipe's tools were set up for the frame's camera
// and calibration.
func BenchmarkBoundFrame(b *testing.B) {
	n := newNode(b)
	n.calibrate("")
	n.apply("t", ring, "")
	n.want("a", "")
	job := n.job("a")
	guard := n.Guard(passing{})
	for b.Loop() {
		job.Frame.Calibration = n.CalibrationAt(job.Recipe, &job.Frame, inspection.CaptureTime{})
		_, _ = guard.Inspect(b.Context(), job)
	}
}

func TestEditedCameraSettingsNeedAKnownPart(t *testing.T) {
	const brighter = typed + "\ncamera_settings: {'*': {exposure_us: 900}}"
	mastered := withMaster(", camera: L/S/a")
	for name, c := range map[string]struct{ before, after string }{
		"a gauge":               {ring, ring},
		"a gauge with a master": {mastered, mastered},
		"an edited colour":      {red, strings.Replace(red, "39", "45", 1)},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.apply("t", c.before, typed)
			n.want("a", "")
			n.apply("t", c.after, brighter)
			n.want("a", settingsChanged)
			must(t, n.show("a", 0))
			n.want("a", "")
			// Going back to the old settings needs no confirmation, because they were already accepted for this camera.
			n.apply("t", c.before, typed)
			n.want("a", "")
		})
	}
}
