//go:build gocv_specific_modules

package inference_test

import (
	"fmt"
	"image"
	"log/slog"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

// brightestPixel returns a classifier whose score is the image's highest brightness. If `calibrated` is positive, the
// graph is quantised for brightnesses up to that value.
func brightestPixel(t *testing.T, calibrated float32) []byte {
	var g onnxtest.Graph
	top := g.Max(g.Input("x", "float32", 1, 1, 8, 8), 1, 2, 3)
	if calibrated > 0 {
		top = g.Quantise(top, calibrated/255)
	}
	g.Output("scores", g.Op("Flatten", nil, top), 1, 1)
	return g.File(t)
}

// An int8 graph that was calibrated on good parts gives a scratch the score of a good part. All versions here have the
// same structure, so the test also shows that a version inherits neither the permission nor the ban from another.
func TestVariantRunsOnlyAfterReproducingADefect(t *testing.T) {
	const (
		manifest = `task: classify
inputs: [{name: x, layout: NCHW, width: 8, height: 8, color: gray, resize: none, scale: 0.0039}]
output: {decoder: classifier, tensors: {scores: scores}, activation: none}
labels: [scratch]
variants: [{name: int8, file: int8.onnx}]
`
		good     = "golden:\n  images:\n  - {image: good.png, expect: []}\n"
		both     = good + "  - {image: bad.png, expect: [{class: scratch, score: 0.99, box: [0, 0, 8, 8]}]}\n"
		unproven = "graph int8 is not used, because the golden set has no clear defect on which to check it; " +
			"default runs instead: record a good part"
	)
	scratched := image.NewGray(image.Rect(0, 0, 8, 8))
	scratched.Pix[20] = 255
	shared := t.TempDir()
	for _, c := range []struct {
		name, golden  string
		calibrated    float32
		plans, reason string
	}{
		{"blind, no golden set", "", 0.1, shared, unproven},
		{"sound", both, 1, shared, ""},
		{"blind, only a good part", good, 0.1, shared, unproven},
		{"blind, both parts", both, 0.1, "", "score 0.100, want 0.990"},
	} {
		t.Run(c.name, func(t *testing.T) {
			repo, err := models.Open(models.Root{Name: "here", FS: fstest.MapFS{
				"net/1/model.yaml": {Data: []byte(manifest + c.golden)},
				"net/1/model.onnx": {Data: brightestPixel(t, 0)},
				"net/1/int8.onnx":  {Data: brightestPixel(t, c.calibrated)},
				"net/1/good.png":   {Data: asPNG(t, image.NewGray(scratched.Rect))},
				"net/1/bad.png":    {Data: asPNG(t, scratched)},
			}})
			if err != nil {
				t.Fatal(err)
			}
			cfg := inference.Config{Threads: 1, Planning: device.Planning{Budget: time.Minute, Dir: c.plans}}
			e, err := inference.New(cfg, newORT(t), repo, "n", slog.New(slog.DiscardHandler), prometheus.NewRegistry())
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = e.Close() })
			r := openRecipe("net", 0.05)
			got, err := e.Inspect(t.Context(), prepareRecipe(t, e, r)(rawJob(1, scratched)))
			if err != nil || got.Verdict != inspection.Fail {
				t.Errorf("the scratch is %s (%v), want FAIL", got.Verdict, err)
			}
			rejected := e.Models()[0].RejectedVariants
			if !strings.Contains(fmt.Sprint(rejected), c.reason) || c.reason == "" && len(rejected) > 0 {
				t.Errorf("got %q, want %q", rejected, c.reason)
			}
		})
	}
}
