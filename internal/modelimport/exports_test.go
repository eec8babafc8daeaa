package modelimport

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

// values returns the fields of a graph's proposal by path, and its warnings.
func values(t *testing.T, g *onnxtest.Graph, o Options) (map[string]string, string) {
	t.Helper()
	p, err := Propose(g.Read(t), o)
	if err != nil {
		t.Fatal(err)
	}
	fields := map[string]string{}
	for _, f := range p.Fields {
		fields[f.Path] = f.Value
	}
	return fields, strings.Join(p.Warnings, "\n")
}

func TestCoarseScoresAreRefused(t *testing.T) {
	_, err := Propose(onnxtest.YOLO(2.86).Read(t), Options{})
	if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), "steps of 2.86") {
		t.Errorf("got %v, want ErrInvalid with the step", err)
	}
	var logits onnxtest.Graph
	logits.Output("y", logits.Quantise(logits.Input("x", "float32", 1, 3, 32, 32), 0.3), 1, 4)
	values(t, &logits, Options{}) // logits may be that coarse
}

func TestRawAnomalibScoresNeedANormalization(t *testing.T) {
	for _, last := range []string{"ReduceMax", "Mul", "Sigmoid"} {
		for minimum, want := range map[float32]string{0.1: "", float32(math.NaN()): "UNKNOWN"} {
			var g onnxtest.Graph
			raw := g.Op(last, nil, g.Input("input", "float32", -1, 3, 64, 64))
			validated := g.Op("Not", nil, g.Op("IsNaN", nil, g.Floats(minimum)))
			g.Output("pred_score", g.Op("Where", nil, validated, g.Op("Clip", nil, raw), raw), -1, 1)
			if got, _ := values(t, &g, Options{}); got["output.normalization"] != want {
				t.Errorf("%s, minimum %v: got %q, want %q", last, minimum, got["output.normalization"], want)
			}
		}
	}
}

func TestProposedResizeMatchesExportingLibrary(t *testing.T) {
	anomalib := func(side int64) *onnxtest.Graph {
		g := &onnxtest.Graph{}
		g.Anomalib(g.Resize(g.Input("input", "float32", -1, 3, side, side), 64), 64)
		return g
	}
	classifier := func(height, width int64, metadata map[string]string) *onnxtest.Graph {
		g := &onnxtest.Graph{}
		g.Metadata = metadata
		x := g.Input("images", "float32", 1, 3, height, width)
		if metadata == nil {
			x = g.Resize(x, 64)
		}
		g.Output("output0", g.Op("Softmax", nil, x), 1, 2)
		return g
	}
	ultralytics := map[string]string{"task": "classify", "names": "{0: 'good', 1: 'scratch'}"}
	for name, c := range map[string]struct {
		graph   *onnxtest.Graph
		want    []string // width, resize, interpolation
		warning string
	}{
		"anomalib, fixed size": {anomalib(512), []string{"64", "stretch", "antialias"}, ""},
		"anomalib, open size":  {anomalib(-1), []string{"64", "stretch", "antialias"}, ""},
		"another, open size":   {classifier(-1, -1, nil), []string{"64", "UNKNOWN", "linear"}, ""},
		"another, fixed size":  {classifier(512, 512, nil), []string{"512", "UNKNOWN", "antialias"}, "write width: 64"},
		"Ultralytics, square":  {classifier(64, 64, ultralytics), []string{"64", "crop", "antialias"}, ""},
		"Ultralytics, oblong":  {classifier(64, 128, ultralytics), []string{"128", "stretch", "antialias"}, ""},
	} {
		f, warnings := values(t, c.graph, Options{})
		got := []string{f["inputs[0].width"], f["inputs[0].resize"], f["inputs[0].interpolation"]}
		if !slices.Equal(got, c.want) || !strings.Contains(warnings, c.warning) || c.warning == "" && warnings != "" {
			t.Errorf("%s: got %q and %q, want %q and %q", name, got, warnings, c.want, c.warning)
		}
	}
}

func TestUntracedCropIsWarnedAbout(t *testing.T) {
	var g onnxtest.Graph
	g.Anomalib(g.Op("Unknown", nil, g.Input("input", "float32", -1, 3, 64, 64)), 56)
	if _, warnings := values(t, &g, Options{}); !strings.Contains(warnings, "If the graph crops") {
		t.Errorf("got %q, want a warning of the smaller map", warnings)
	}
}
