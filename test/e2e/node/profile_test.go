package node_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func profile(n *testutil.Node, measure bool) *assayv1.ProfileModelResponse {
	n.T.Helper()
	p, err := n.Models().ProfileModel(n.Context(), &assayv1.ProfileModelRequest{Name: "pcb-pair", Measure: measure})
	testutil.NoError(n.T, err)
	return p
}

// A node profiles a model at its first start, and saves the result. The second start must reuse that result.
func TestSecondStartUsesTheCachedPlan(t *testing.T) {
	t.Parallel()
	graph, manifest := shippedModel(t)
	// Use only batch size 1, so that profiling finishes in time even on a busy machine.
	manifest = []byte(strings.Replace(string(manifest), "batch_sizes: [1, 2]", "batch_sizes: [1]", 1))
	dir := newRepository(t, "pcb-pair", graph, manifest)
	n := startWithModel(t, dir, "pcb-pair", func(c *config.Config) {
		c.Inference.Measure = testutil.Timeout
		c.Inference.Threads = 2
	})
	n.WaitReady()
	first := profile(n, false)
	if first.GetCached() || !first.GetLoaded() || !first.GetComplete() || len(first.GetPoints()) != 3 ||
		first.GetDevice() != "cpu" || !testutil.ContainsAll(first.GetModel().GetVersion(), "1") {
		t.Fatalf("got the profile %v, want three points, measured at this start", first)
	}
	n.Stop()
	kept, err := filepath.Glob(n.DataPath("plans", "*.json"))
	if err != nil || len(kept) != 2 {
		t.Fatalf("kept are %v, %v; want a plan for the version, and one for its structure", kept, err)
	}

	n.Start().WaitReady()
	second := profile(n, false)
	if !second.GetCached() || !second.GetMeasured().AsTime().Equal(first.GetMeasured().AsTime()) {
		t.Errorf("the second start has a plan of %v, cached %v; want that of %v",
			second.GetMeasured().AsTime(), second.GetCached(), first.GetMeasured().AsTime())
	}
	o := n.Judge(n.NewCamera("cam-1"), n.BadBoard(inspection.FormatPNG))
	if o.Verdict != inspection.Fail || o.Source != inspection.SourceModel {
		t.Errorf("a bad board: got %v from %v, want FAIL from the model", o.Verdict, o.Source)
	}
	after := profile(n, false)
	if count := after.GetSingleThreaded().GetRuns() + after.GetMultiThreaded().GetRuns(); count != 1 {
		t.Errorf("one frame was judged, and the profile tells of %d runs", count)
	}
	metrics := n.Metrics()
	if want := `assay_plan_drift_ratio{device="cpu",model="pcb-pair",version="1"}`; !strings.Contains(metrics, want) {
		t.Errorf("/metrics does not say %s", want)
	}
	third := profile(n, true)
	if third.GetCached() || !third.GetMeasured().AsTime().After(first.GetMeasured().AsTime()) {
		t.Errorf("measured again: got a plan of %v, want one of now", third.GetMeasured().AsTime())
	}
	n.Stop()

	for _, file := range kept {
		testutil.WriteFile(t, file, "noise")
	}
	n.Start().WaitReady()
	p := profile(n, false)
	if p.GetCached() || !testutil.ContainsAll(n.Log(), "cached plan is ignored", filepath.Base(kept[0])) {
		t.Errorf("a damaged plan was used, or is not in the log: %v", p)
	}
}

// A variant of a model may give wrong answers on some machines, as the int8 graph once did on CPUs without VNNI. The
// node must then use another variant, and keep reporting the problem after a restart.
func TestVariantThatFailsItsGoldenSetIsNotUsed(t *testing.T) {
	t.Parallel()
	files := shippedFiles(t, "int8 takes images for twice as bright")
	// These bytes encode the graph's constant byte_scale: its name, followed by the value 1/255.
	scale := []byte("byte_scale\x4a\x04\x81\x80\x80\x3b")
	if !bytes.Contains(files["model.int8.onnx"], scale) {
		t.Fatal("the graph does not say how it scales the bytes of an image")
	}
	files["model.int8.onnx"] = bytes.Replace(files["model.int8.onnx"], scale,
		[]byte("byte_scale\x4a\x04\x81\x80\x00\x3c"), 1)
	files["model.yaml"] = bytes.Replace(files["model.yaml"], []byte("batch_sizes: [1, 2]"), []byte("batch_sizes: [1]"),
		1)
	dir := t.TempDir()
	for name, data := range files {
		path := filepath.Join(dir, "pcb-pair", "1", filepath.FromSlash(name))
		testutil.NoError(t, os.MkdirAll(filepath.Dir(path), 0o750))
		testutil.WriteFile(t, path, data)
	}
	n := startWithModel(t, dir, "pcb-pair", func(c *config.Config) { c.Inference.Measure = testutil.Timeout })
	for _, start := range []string{"first", "second"} {
		n.WaitReady()
		says := []string{"pcb-pair@1", "graph int8 is not used", "golden/board-", "default runs instead"}
		if code, body := n.Get("/readyz"); code != 200 || !testutil.AnyContains(n.Readiness().Warnings, says...) {
			t.Errorf("%s start: /readyz is %d, %s; want 200 and a warning of int8", start, code, body)
		}
		m := activeModel(n, "pcb-pair")
		if m.GetState() != assayv1.ModelState_MODEL_STATE_READY || !testutil.ContainsAll(m.GetMessage(), says[1:]...) {
			t.Errorf("%s start: the model is %v and says %q, want it ready without int8",
				start, m.GetState(), m.GetMessage())
		}
		p := profile(n, false)
		if !testutil.AnyContains(p.GetRejectedVariants(), "graph int8 was not measured", "golden/board-") {
			t.Errorf("%s start: the profile says %q of graphs that are left out, want int8",
				start, p.GetRejectedVariants())
		}
		if !testutil.ContainsAll(n.Log(), "level=WARN", "graph is not used", "graph=int8") {
			t.Errorf("%s start: the log does not warn of int8", start)
		}
		o := n.Judge(n.NewCamera("cam-"+start), n.BadBoard(inspection.FormatPNG))
		if o.Verdict != inspection.Fail || o.Source != inspection.SourceModel {
			t.Errorf("%s start: a bad board: got %v from %v, want FAIL from the model", start, o.Verdict, o.Source)
		}
		if start == "first" {
			n.Restart()
		}
	}
}
