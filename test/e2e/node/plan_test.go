//go:build gocv_specific_modules

package node_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func (h *testNode) profile(measure bool) *assayv1.ProfileModelResponse {
	h.t.Helper()
	p, err := assayv1.NewModelServiceClient(h.Conn()).
		ProfileModel(h.ctx(), &assayv1.ProfileModelRequest{Name: "pcb-pair", Measure: measure})
	if err != nil {
		h.t.Fatal(err)
	}
	return p
}

// A node measures a model at its first start, and its second start uses what was kept.
func TestASecondStartUsesThePlanOfTheFirst(t *testing.T) {
	graph, manifest := shipped(t)
	// Batches of one alone, so that the rounds are over before the time is on a busy machine too.
	manifest = []byte(strings.Replace(string(manifest), "batch_sizes: [1, 2]", "batch_sizes: [1]", 1))
	dir := writeModel(t, "pcb-pair", graph, manifest)
	h := boardsOn(t, dir, "pcb-pair", func(c *config.Config) {
		c.Inference.Measure = patience
		c.Inference.Threads = 2
	})
	h.WaitReady()
	first := h.profile(false)
	if first.GetCached() || !first.GetLoaded() || !first.GetComplete() || len(first.GetPoints()) != 3 ||
		first.GetDevice() != "cpu" ||
		!holds(first.GetModel().GetVersion(), "1") {
		t.Fatalf("got the profile %v, want three points, measured at this start", first)
	}
	h.Stop()
	kept, err := filepath.Glob(filepath.Join(h.Config.Node.DataDir, "plans", "*.json"))
	if err != nil || len(kept) != 1 {
		t.Fatalf("kept are %v, %v; want one plan", kept, err)
	}

	h.Start()
	h.WaitReady()
	second := h.profile(false)
	if !second.GetCached() || !second.GetMeasured().AsTime().Equal(first.GetMeasured().AsTime()) {
		t.Errorf(
			"the second start has a plan of %v, cached %v; want that of %v",
			second.GetMeasured().AsTime(),
			second.GetCached(),
			first.GetMeasured().AsTime(),
		)
	}
	if o := h.judge(
		h.camera("cam-1", nil),
		h.board(h.bad(), inspection.FormatPNG),
	); o.Verdict != inspection.Fail ||
		o.Source != inspection.SourceModel {
		t.Errorf("a bad board: got %v from %v, want FAIL from the model", o.Verdict, o.Source)
	}
	after := h.profile(false)
	if n := after.GetSingleThreaded().GetRuns() + after.GetMultiThreaded().GetRuns(); n != 1 {
		t.Errorf("one frame was judged, and the profile tells of %d runs", n)
	}
	_, _, metrics := h.Get("/metrics", nil)
	if want := `assay_plan_drift_ratio{model="pcb-pair",version="1"}`; !strings.Contains(string(metrics), want) {
		t.Errorf("/metrics does not say %s", want)
	}
	if third := h.profile(
		true,
	); third.GetCached() ||
		!third.GetMeasured().AsTime().After(first.GetMeasured().AsTime()) {
		t.Errorf("measured again: got a plan of %v, want one of now", third.GetMeasured().AsTime())
	}
	h.Stop()

	if err := os.WriteFile(kept[0], []byte("noise"), 0o600); err != nil {
		t.Fatal(err)
	}
	h.Start()
	h.WaitReady()
	if p := h.profile(false); p.GetCached() || !holds(h.Log(), "cached plan is ignored", filepath.Base(kept[0])) {
		t.Errorf("a damaged plan was used, or is not in the log: %v", p)
	}
}

// A graph whose answers are wrong on this machine, as int8 without VNNI was: another one judges, and that is reported,
// after a restart too.
func TestAGraphWithWrongAnswersLeavesTheNodeReady(t *testing.T) {
	files := shippedFiles(t, "int8 takes images for twice as bright")
	scale := []byte("byte_scale\x4a\x04\x81\x80\x80\x3b") // the initialiser's name, then its value: 1/255
	if !bytes.Contains(files["model.int8.onnx"], scale) {
		t.Fatal("the graph does not say how it scales the bytes of an image")
	}
	files["model.int8.onnx"] = bytes.Replace(
		files["model.int8.onnx"],
		scale,
		[]byte("byte_scale\x4a\x04\x81\x80\x00\x3c"),
		1,
	)
	files["model.yaml"] = bytes.Replace(
		files["model.yaml"],
		[]byte("batch_sizes: [1, 2]"),
		[]byte("batch_sizes: [1]"),
		1,
	)
	dir := t.TempDir()
	for name, data := range files {
		path := filepath.Join(dir, "pcb-pair", "1", filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	h := boardsOn(t, dir, "pcb-pair", func(c *config.Config) { c.Inference.Measure = patience })
	for _, start := range []string{"first", "second"} {
		h.WaitReady()
		says := []string{"pcb-pair@1", "graph int8 is not used", "golden/board-", "default runs instead"}
		if code, _, body := h.Get("/readyz", nil); code != 200 || !mentions(h.Readiness().Warnings, says...) {
			t.Errorf("%s start: /readyz is %d, %s; want 200 and a warning of int8", start, code, body)
		}
		if m := h.model(
			"pcb-pair",
		); m.GetState() != assayv1.ModelState_MODEL_STATE_READY ||
			!holds(m.GetMessage(), says[1:]...) {
			t.Errorf(
				"%s start: the model is %v and says %q, want it ready without int8",
				start,
				m.GetState(),
				m.GetMessage(),
			)
		}
		if p := h.profile(false); !mentions(p.GetRejectedVariants(), "graph int8 was not measured", "golden/board-") {
			t.Errorf(
				"%s start: the profile says %q of graphs that are left out, want int8",
				start,
				p.GetRejectedVariants(),
			)
		}
		if !holds(h.Log(), "level=WARN", "graph is not used", "graph=int8") {
			t.Errorf("%s start: the log does not warn of int8", start)
		}
		if o := h.judge(
			h.camera("cam-"+start, nil),
			h.board(h.bad(), inspection.FormatPNG),
		); o.Verdict != inspection.Fail ||
			o.Source != inspection.SourceModel {
			t.Errorf("%s start: a bad board: got %v from %v, want FAIL from the model", start, o.Verdict, o.Source)
		}
		if start == "first" {
			h.Restart(nil)
		}
	}
}
