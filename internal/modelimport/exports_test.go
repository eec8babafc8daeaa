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

// values proposes a manifest for graph g. It returns a map from each field's path to the proposed value, and the
// warnings.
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
	values(t, &logits, Options{}) // a coarse quantisation step is acceptable for logits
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
		want    []string // want contains the expected values of width, resize and interpolation.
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

func TestModelInfoIsFollowed(t *testing.T) {
	graph := func(stated string) *onnxtest.Graph {
		g := &onnxtest.Graph{}
		g.Metadata = map[string]string{}
		for pair := range strings.SplitSeq(stated, ",") {
			key, value, _ := strings.Cut(pair, "=")
			g.Metadata["model_info "+key] = value
		}
		x := g.Input("images", "float32", 1, 3, 64, 64)
		g.Output("bboxes", x, 1, 9, 4)
		g.Output("labels", x, 1, 9)
		g.Output("scores", x, 1, 9)
		return g
	}
	for _, c := range [][3]string{
		{"model_type=ssd", "output.label_offset", "0"},
		{"model_type=other", "output.label_offset", "UNKNOWN"},
		{"model_type=ssd", "inputs[0].mean", "UNKNOWN"},
		{"mean_values=1.5 2 3", "inputs[0].mean", "[1.5, 2, 3]"},
		{"mean_values=", "inputs[0].mean", ""},
		{"mean_values=a]", "inputs[0].mean", "UNKNOWN"},
		{"mean_values=123.675,scale_values=58.395", "inputs[0].mean", "[0.485]"},
		{"mean_values=123.675,scale_values=58.395", "inputs[0].std", "[0.229]"},
		{"mean_values=123.675,scale_values=58.395", "inputs[0].scale", byteScale},
		{"scale_values=255.0", "inputs[0].scale", "1"},
		{"intensity_mode=scale_to_unit,intensity_max_value=255.0", "inputs[0].scale", byteScale},
		{"intensity_mode=percentile", "inputs[0].scale", "UNKNOWN"},
		{"input_dtype=u16", "inputs[0].scale", "UNKNOWN"},
		{"task_type=detection,reverse_input_channels=True", "inputs[0].color", "bgr"},
		{"reverse_input_channels=True", "inputs[0].color", "UNKNOWN"},
		{"resize_type=fit_to_window", "inputs[0].anchor", "top-left"},
		{"resize_type=fit_to_window_letterbox,pad_value=114", "inputs[0].pad", "114"},
		{"resize_type=other", "inputs[0].resize", "UNKNOWN"},
		{"nms_execute=True,iou_threshold=0.6", "nms.iou", "0.6"},
		{"labels=scratch dent", "labels", "[scratch, dent]"},
		{"model_type=MaskRCNN,labels=otx_empty_lbl dent", "labels", "[dent]"},
	} {
		if got, _ := values(t, graph(c[0]), Options{}); got[c[1]] != c[2] {
			t.Errorf("%s: got %s %q, want %q", c[0], c[1], got[c[1]], c[2])
		}
	}
	_, err := Propose(graph("labels=scratch dent").Read(t), Options{Labels: []string{"dent", "scratch"}})
	if !errors.Is(err, inspection.ErrInvalid) {
		t.Errorf("labels in another order than the file's: got %v, want ErrInvalid", err)
	}
}

func TestSegmenterWithAuxiliaryHead(t *testing.T) {
	for _, c := range []struct {
		classes    int64
		head, want string
	}{{1, "Gemm", segmentation}, {3, "Gemm", segmentation}, {1, "ReduceMax", "UNKNOWN"}} {
		var g onnxtest.Graph
		x := g.Input("input", "float32", 1, 3, 64, 64)
		g.Output("output", g.Op("Conv", nil, x), 1, c.classes, 64, 64)
		g.Output("321", g.Op(c.head, nil, x), 1, c.classes)
		got, warnings := values(t, &g, Options{})
		if got["output.decoder"] != c.want || c.want == segmentation && !strings.Contains(warnings, `"321"`) {
			t.Errorf("%+v: got %q and the warnings %q", c, got["output.decoder"], warnings)
		}
	}
}

func TestPaddleKeepsBoxesInTheInput(t *testing.T) {
	var g onnxtest.Graph
	g.Input("im_shape", "float32", -1, 2)
	g.Output("rows", g.Input("image", "float32", -1, 3, 32, 64), -1, 6)
	g.Output("n", g.Input("scale_factor", "float32", -1, 2), -1)
	g.Outputs[1].Type = "int32"
	got, _ := values(t, &g, Options{})
	for path, want := range map[string]string{
		"constants[0]": "[32, 64]", "constants[1]": "[1, 1]", "output.tensors": "count:", "batch_sizes": "[1]",
	} {
		if !strings.Contains(got[path], want) {
			t.Errorf("%s: got %q, want %q in it", path, got[path], want)
		}
	}
}

func TestAReconstructionIsPointedOut(t *testing.T) {
	graph := func(in, out int64) *onnxtest.Graph {
		var g onnxtest.Graph
		g.Output("y", g.Op("Sigmoid", nil, g.Input("x", "float32", -1, in, 64, 64)), -1, out, 64, 64)
		return &g
	}
	const want = "export the difference"
	for _, channels := range []int64{1, 3} {
		if _, got := values(t, graph(channels, channels), Options{}); !strings.Contains(got, want) {
			t.Errorf("%d channels: got %q, want %q", channels, got, want)
		}
	}
	anomaly := Options{Task: "anomaly"}
	if _, err := Propose(graph(3, 3).Read(t), anomaly); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want a refusal that says %q", err, want)
	}
	if _, got := values(t, graph(3, 1), anomaly); strings.Contains(got, want) {
		t.Errorf("the difference itself got the warning %q", got)
	}
}
