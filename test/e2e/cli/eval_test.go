package cli_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"image"
	"image/png"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/cli/childnode"
	"github.com/assay-vision/assay/models/modeltest"
)

// tooBusy is what a node says of a model that it cannot measure, because other programs have the processor.
const tooBusy = "too little of the model could be measured"

// A set of rendered boards as the three tasks see it, each judged through a node.
func TestEvalOfEveryTaskThroughANode(t *testing.T) {
	dir := t.TempDir()
	recipes := filepath.Join(dir, "recipes")
	for _, task := range []string{"detect", "classify", "anomaly"} {
		set := filepath.Join(dir, task)
		out, errs, status := assay(t, nil, "render", set, "--task", task, "--boards", "24")
		if status != 0 {
			t.Fatalf("render: exit status %d\n%s%s", status, out, errs)
		}
		if err := os.CopyFS(recipes, os.DirFS(filepath.Join(set, "recipes"))); err != nil {
			t.Fatal(err)
		}
	}
	n, err := childnode.Start(t.Context(), filepath.Join(bin, "assayd"), dir, func(what string) { t.Log(what) },
		"models.dir="+modeltest.Dir(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.Stop)
	for _, c := range []struct {
		task, set string
		args      []string
		wants     []string
	}{
		{"detect", "detect/images/coco.json", []string{"--iou", "0.33,0.5"}, []string{"from a score of 0.05 on", "AP@0.33", "AP@0.5", "all (mean AP)", "above 0.33"}},
		{"classify", "classify/images", []string{"--reference", "test-p00"}, []string{"macro F1", "of 24 images", "(none)", "pin-hole"}},
		{"anomaly", "anomaly/images", []string{"--reference", "test-p00"}, []string{"IMAGE AUROC", "good (normal)", "no heatmap"}},
	} {
		report := filepath.Join(dir, c.task+".json")
		plot := filepath.Join(dir, c.task+".png")
		out, errs, status := assay(
			t,
			nil,
			append(
				[]string{
					"--addr",
					n.GRPC,
					"eval",
					"-r",
					"rendered-" + c.task,
					"--report",
					report,
					"--plot",
					plot,
					filepath.Join(dir, c.set),
				},
				c.args...)...)
		if status != 0 {
			t.Errorf("%s: exit status %d\n%s%s", c.task, status, out, errs)
			continue
		}
		contains(
			t,
			out,
			append(
				c.wants,
				"pcb-pair@1",
				"recipe rendered-"+c.task+" revision 1",
				"frames/s",
				"24 judged by the model",
			)...)
		if !strings.Contains(errs, tooBusy) {
			contains(t, out, "frames/s; ONNX Runtime alone was measured at")
		}
		checkEvalReport(t, c.task, report, !strings.Contains(errs, tooBusy))
		f, err := os.Open(plot)
		if err != nil {
			t.Error(err)
			continue
		}
		if _, err := png.Decode(f); err != nil {
			t.Errorf("%s: the plot: %v", c.task, err)
		}
		_ = f.Close()
	}
	// A folder that is no class of the model's, and a recipe that keeps too few candidates.
	if err := os.Mkdir(filepath.Join(dir, "classify/images/rust"), 0o750); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "classify/images/rust/1.png"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		recipe, set string
		wants       []string
	}{
		{"rendered-classify", "classify/images", []string{`class "rust"`, "pcb-pair@1 does not call", "name the set's folders"}},
		{"rendered-anomaly", "anomaly/images", []string{"keeps candidates from 0.05", "--report-at"}},
	} {
		_, errs, status := assay(
			t,
			nil,
			"--addr",
			n.GRPC,
			"eval",
			"-r",
			c.recipe,
			"--report-at",
			"0.01",
			filepath.Join(dir, c.set),
		)
		if status != 1 {
			t.Errorf("%s: exit status %d, want 1", c.recipe, status)
		}
		contains(t, errs, c.wants...)
	}
}

// A folder "good" suggests that a set is for anomalies. A classifier asks which class an image shows, whatever it is
// called.
func TestEvalReadsAFolderAsTheModelDoes(t *testing.T) {
	dir := t.TempDir()
	var picture bytes.Buffer
	if err := png.Encode(&picture, image.NewGray(image.Rect(0, 0, 128, 128))); err != nil {
		t.Fatal(err)
	}
	for name, data := range map[string][]byte{
		"recipes/strip.yaml": []byte("name: strip\nmodel: steel\nfallback: REVIEW\nbudget: 10s\n" +
			"classes: {\"*\": {reject_at: 0.5}}\n"),
		"set/good/1.png":           picture.Bytes(),
		"set/iron sheet ash/1.png": picture.Bytes(),
	} {
		file := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o750), os.WriteFile(file, data, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	n, err := childnode.Start(t.Context(), filepath.Join(bin, "assayd"), dir, func(what string) { t.Log(what) })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.Stop)
	_, errs, status := assay(t, nil, "--addr", n.GRPC, "eval", "-r", "strip", filepath.Join(dir, "set"))
	if status != 1 {
		t.Errorf("exit status %d, want 1", status)
	}
	contains(t, errs, `class "good", which model steel@1 does not call`)
}

// checkEvalReport holds a report to what a model that knows the boards must reach.
func checkEvalReport(t *testing.T, task, file string, measured bool) {
	t.Helper()
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var r struct {
		Task            string
		Accuracy        float64
		MacroF1         float64 `json:"macro_f1"`
		FramesPerSecond float64 `json:"frames_per_second"`
		IoUs            []struct{ All struct{ AP float64 } }
		All             struct {
			AP         float64
			ImageAUROC float64 `json:"image_auroc"`
		}
		Model  struct{ Name, Digest string }
		Recipe struct{ Revision int }
		Raw    struct {
			Rate float64 `json:"samples_per_second"`
		}
	}
	if err := json.Unmarshal(raw, &r); err != nil {
		t.Fatalf("%v in %s", err, raw)
	}
	good := map[string]bool{
		"detect":   r.All.AP > 0.8 && len(r.IoUs) == 2 && r.IoUs[0].All.AP == r.All.AP && r.IoUs[1].All.AP <= r.All.AP,
		"classify": r.Accuracy > 0.8 && r.MacroF1 > 0.5,
		"anomaly":  r.All.ImageAUROC > 0.8,
	}
	if r.Task != task || !good[task] || !(r.FramesPerSecond > 0) || r.Raw.Rate > 0 != measured ||
		r.Model.Name != "pcb-pair" ||
		len(r.Model.Digest) != 64 ||
		r.Recipe.Revision != 1 {
		t.Errorf("%s: the report says %s", task, raw)
	}
}
