package session_test

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/session/sessiontest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/modelimport"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

// proposed returns the manifest that modelimport.Propose generates for graph g. It fills in the pixel scaling, which a
// user would normally enter.
func proposed(t *testing.T, g *onnxtest.Graph, o modelimport.Options) string {
	t.Helper()
	file, err := models.CheckGraph(g.File(t))
	if err != nil {
		t.Fatal(err)
	}
	p, err := modelimport.Propose(file, o)
	if err != nil {
		t.Fatal(err)
	}
	return strings.NewReplacer("color: UNKNOWN", "color: rgb", "resize: UNKNOWN", "resize: stretch", "scale: UNKNOWN",
		"scale: 1", "mean: UNKNOWN", "mean: [0]", "std: UNKNOWN", "std: [1]").Replace(string(p.Manifest("test")))
}

// seeSpot runs a model on a black input with one green pixel at (x, y). It decodes the output as if the original frame
// were ten times the size of the input.
func seeSpot(t *testing.T, m *models.Model, x, y int) decode.Answer {
	t.Helper()
	in := m.Manifest.Inputs[0]
	pixels := make([]float32, 3*in.Width*in.Height)
	if in.Layout == models.NHWC {
		pixels[(y*in.Width+x)*3+1] = 0.75
	} else {
		pixels[(in.Height+y)*in.Width+x] = 0.75
	}
	b := sessiontest.Lease(t, open(t, newRuntime(t), m), 1)
	defer b.Release()
	d, err := decode.New(m.Manifest)
	if err != nil {
		t.Fatal(err)
	}
	place := inspection.Placement{ScaleX: 0.1, ScaleY: 0.1, Width: 10 * in.Width, Height: 10 * in.Height}
	answer, err := d.Decode(sessiontest.Run(t, b, pixels), 0, place)
	if err != nil {
		t.Fatal(err)
	}
	return answer
}

func TestImportedExportsFindTheSpot(t *testing.T) {
	spot := inspection.Box{X1: 100, Y1: 60, X2: 110, Y2: 70}
	whole := inspection.Box{X2: 320, Y2: 320}
	classify := modelimport.Options{Labels: []string{"good", "scratch"}}
	sigmoid := func(g *onnxtest.Graph, x string) string { // sigmoid maps 0.75 to 0.9241, and 0 to almost 0.
		return g.Op("Sigmoid", nil, g.Op("Mul", nil, g.Op("Sub", nil, x, g.Floats(0.5)), g.Floats(10)))
	}
	top := func(g *onnxtest.Graph, x string) string { return g.Op("Flatten", nil, g.Max(x, 1, 2, 3)) }
	for name, c := range map[string]struct {
		build   func(g *onnxtest.Graph)
		options modelimport.Options
		want    inspection.Candidate
	}{
		"a centre crop": {
			func(g *onnxtest.Graph) { g.Anomalib(g.Crop(g.Input("input", "float32", -1, 3, 32, 32), 2, 30), 28) },
			modelimport.Options{},
			inspection.Candidate{Class: "anomaly", Score: 0.75, Box: spot},
		},
		"a resize and a crop, the size open": {
			func(g *onnxtest.Graph) {
				g.Anomalib(g.Crop(g.Resize(g.Input("input", "float32", -1, 3, -1, -1), 32), 2, 30), 28)
			},
			modelimport.Options{Width: 320, Height: 320},
			inspection.Candidate{Class: "anomaly", Score: 0.75, Box: spot},
		},
		"a resize and a crop, the size fixed, in float16": {
			func(g *onnxtest.Graph) {
				x := g.Op("Cast", onnxtest.Attributes{"to": 1}, g.Input("input", "float16", -1, 3, 256, 256))
				g.Anomalib(g.Crop(g.Resize(x, 32), 2, 30), 28)
			},
			modelimport.Options{},
			inspection.Candidate{Class: "anomaly", Score: 0.75, Box: spot},
		},
		"one sigmoid that means good": {
			func(g *onnxtest.Graph) {
				dark := g.Op("Sub", nil, g.Floats(1), top(g, g.Input("x", "float32", -1, 32, 32, 3)))
				g.Output("dense", sigmoid(g, dark), -1, 1)
			},
			modelimport.Options{Labels: []string{"defective", "good"}},
			inspection.Candidate{Class: "defective", Score: 0.9241, Box: whole},
		},
		"one mask, channels last": {
			func(g *onnxtest.Graph) {
				g.Output("mask", sigmoid(g, g.Max(g.Input("x", "float32", -1, 16, 32, 3), 3)), -1, 16, 32, 1)
			},
			modelimport.Options{Task: models.TaskSegment, Labels: []string{"scratch"}},
			inspection.Candidate{Class: "scratch", Score: 0.9241, Box: spot},
		},
		"three masks, channels last": {
			func(g *onnxtest.Graph) {
				g.Output("mask", sigmoid(g, g.Input("x", "float32", -1, -1, -1, 3)), -1, -1, -1, 3)
			},
			modelimport.Options{Labels: []string{"red", "green", "blue"}, Width: 32, Height: 16},
			inspection.Candidate{Class: "green", Score: 0.9241, Box: spot},
		},
		"an open channel axis": {
			func(g *onnxtest.Graph) {
				g.Output("y", sigmoid(g, top(g, g.Input("pixel_values", "float32", -1, -1, 32, 32))), -1, 1)
			},
			classify,
			inspection.Candidate{Class: "scratch", Score: 0.9241, Box: whole},
		},
		"a float16 input": {
			func(g *onnxtest.Graph) {
				x := g.Op("Cast", onnxtest.Attributes{"to": 1}, g.Input("images", "float16", 1, 3, 32, 32))
				g.Output("y", sigmoid(g, top(g, x)), 1, 1)
			},
			classify,
			inspection.Candidate{Class: "scratch", Score: 0.9241, Box: whole},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var g onnxtest.Graph
			c.build(&g)
			answer := seeSpot(t, sessiontest.ModelOf(t, &g, proposed(t, &g, c.options)), 10, 6)
			if len(answer.Candidates) == 0 {
				t.Fatalf("got no candidate, want %+v", c.want)
			}
			got := answer.Candidates[0]
			if got.Class != c.want.Class || got.Box != c.want.Box || math.Abs(got.Score-c.want.Score) > 1e-3 {
				t.Errorf("got %+v, want %+v", got, c.want)
			}
			crop := inspection.Box{X1: 20, Y1: 20, X2: 300, Y2: 300}
			if answer.Heatmap != nil && answer.Heatmap.Area != crop {
				t.Errorf("the heatmap lies at %v, want %v", answer.Heatmap.Area, crop)
			}
		})
	}
}

func TestImportedDetectorsKeepClassAndShape(t *testing.T) {
	type output struct {
		name   string
		shape  []int64
		values []float32
	}
	otx := map[string]string{
		"model_info model_type":   "ssd",
		"model_info labels":       "scratch dent",
		"model_info resize_type":  "standard",
		"model_info mean_values":  "0.0 0.0 0.0",
		"model_info scale_values": "255.0 255.0 255.0",
	}
	obb := func(endToEnd string) map[string]string {
		return map[string]string{"task": "obb", "names": "{0: 'scratch', 1: 'dent'}", "end2end": endToEnd}
	}
	upright := []inspection.Candidate{
		{Class: "scratch", Score: 0.9, Box: inspection.Box{X1: 80, Y1: 40, X2: 160, Y2: 240}},
	}
	angle := float32(math.Atan2(3, 4))
	around := inspection.Box{X1: 65, Y1: 80, X2: 255, Y2: 240}
	crossing := []inspection.Candidate{
		{
			Class:   "dent",
			Score:   0.9,
			Box:     around,
			Polygon: inspection.Polygon{{X: 95, Y: 80}, {X: 255, Y: 200}, {X: 225, Y: 240}, {X: 65, Y: 120}},
		},
		{
			Class:   "dent",
			Score:   0.8,
			Box:     around,
			Polygon: inspection.Polygon{{X: 65, Y: 200}, {X: 225, Y: 80}, {X: 255, Y: 120}, {X: 95, Y: 240}},
		},
	}
	for name, c := range map[string]struct {
		metadata map[string]string
		inputs   []string
		outputs  []output
		want     []inspection.Candidate
	}{
		"OTX's RT-DETR": {otx, nil, []output{
			{"bboxes", []int64{1, 1, 4}, []float32{0.25, 0.125, 0.5, 0.75}},
			{"labels", []int64{1, 1}, []float32{0}},
			{"scores", []int64{1, 1}, []float32{0.9}},
		}, upright},
		"OTX's ATSS": {otx, nil, []output{
			{"boxes", []int64{1, 1, 5}, []float32{8, 4, 16, 24, 0.9}},
			{"labels", []int64{1, 1}, []float32{0}},
		}, upright},
		"PaddleDetection": {nil, []string{"im_shape", "scale_factor"}, []output{
			{"fetch_name_0", []int64{-1, 6}, []float32{-1, -1, 0, 0, 0, 0, 0, 0.9, 8, 4, 16, 24}},
		}, upright},
		"rotated boxes, of which the third repeats the first": {obb("False"), nil, []output{
			{"output0", []int64{1, 7, 3}, []float32{
				16, 16, 16, 16, 16, 16, 20, 20, 20, 5, 5, 5, 0, 0, 0, 0.9, 0.8, 0.7, angle, -angle, angle + 0.1,
			}},
		}, crossing},
		"rotated boxes, end to end": {obb("True"), nil, []output{
			{"output0", []int64{1, 2, 7}, []float32{16, 16, 20, 5, 0.9, 1, angle, 16, 16, 20, 5, 0.8, 1, -angle}},
		}, crossing},
	} {
		t.Run(name, func(t *testing.T) {
			var g onnxtest.Graph
			g.Metadata = c.metadata
			g.Input("image", "float32", 1, 3, 32, 32)
			for _, name := range c.inputs {
				g.Input(name, "float32", 1, 2)
			}
			for _, o := range c.outputs {
				g.Output(o.name, g.Op("Reshape", nil, g.Floats(o.values...), g.Ints(o.shape...)), o.shape...)
			}
			manifest := proposed(t, &g, modelimport.Options{Labels: []string{"scratch", "dent"}})
			got := seeSpot(t, sessiontest.ModelOf(t, &g, manifest), 0, 0).Candidates
			if d := cmp.Diff(c.want, got, cmpopts.EquateApprox(0, 1e-3)); d != "" {
				t.Errorf("(-want +got):\n%s", d)
			}
		})
	}
}

func TestManifestWithoutCropAreaIsRejected(t *testing.T) {
	var g onnxtest.Graph
	g.Anomalib(g.Crop(g.Input("input", "float32", -1, 3, 32, 32), 2, 30), 28)
	manifest := proposed(t, &g, modelimport.Options{})
	if !strings.Contains(manifest, "the rim is not inspected: 6.2 % of the width on the left") {
		t.Errorf("got\n%s\nwant the rim named", manifest)
	}
	m := sessiontest.ModelOf(t, &g, manifest)
	tiled := &inspection.Recipe{Tiling: inspection.Tiling{Width: 32, Height: 32}}
	if err := inference.CheckRecipe(tiled, m); err == nil || !strings.Contains(err.Error(), "the rim of each tile") {
		t.Errorf("with tiles: got %v, want a refusal", err)
	}
	m = sessiontest.WithManifest(m, func(m *models.Manifest) { m.Output.MapArea = nil })
	_, err := newRuntime(t).Open(t.Context(), m, backend.OpenOptions{})
	if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), "write [2, 2, 30, 30]") {
		t.Errorf("without map_area: got %v, want ErrInvalid with the area", err)
	}
}

func TestCoarselyQuantizedScoresAreRejected(t *testing.T) {
	m := sessiontest.ModelOf(t, onnxtest.YOLO(2.86), proposed(t, onnxtest.YOLO(0), modelimport.Options{}))
	var coarse *models.ScoreStepError
	if _, err := newRuntime(t).Open(t.Context(), m, backend.OpenOptions{}); !errors.As(err, &coarse) {
		t.Errorf("got %v, want the step refused", err)
	}
}

// An int8 graph should load and give exact results even if its operators share weights. This test can catch the problem
// only on x86 CPUs without VNNI instructions, where ONNX Runtime converts the weights.
func TestSharedInt8WeightsLoad(t *testing.T) {
	for _, graph := range []string{"shared-zero-point", "shared-weights", "shared-dequantiser"} {
		t.Run(graph, func(t *testing.T) {
			b := sessiontest.Lease(t, open(t, newRuntime(t), sessiontest.EightBits(t, graph)), 1)
			defer b.Release()
			got := sessiontest.Run(t, b, []float32{255, 255, 255, 255})[0].Data
			if want := slices.Repeat([]float32{4 * 255 * 127}, 12); !slices.Equal(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		})
	}
}
