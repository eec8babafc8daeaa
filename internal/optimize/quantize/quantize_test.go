package quantize

import (
	"bytes"
	"encoding/binary"
	"errors"
	"log/slog"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/fstest"

	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

const manifest = `task: classify
inputs: [{name: x, layout: NCHW, width: 8, height: 8, color: rgb, resize: stretch}]
output: {decoder: classifier, tensors: {scores: y}, activation: none}
labels: [a, b, c, d]
`

// TestExportedGraphsKeepTheirAnswers uses the graphs of testdata/graphs.py.
func TestExportedGraphsKeepTheirAnswers(t *testing.T) {
	rt, err := runtimes.New(runtimes.Config{}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Skip(err)
	}
	for name, inFloat := range map[string][]string{
		"constants":    {"last"},
		"opset-9":      {"last"},
		"residual":     {"last"},
		"attention":    {"last"},
		"distribution": {"last"}, // Convolutions does not list the mean that follows.
		"branch":       {"last"},
	} {
		t.Run(name, func(t *testing.T) {
			float := must(os.ReadFile(filepath.Join("testdata", name+".onnx")))(t)
			folder := fstest.MapFS{"m/1/model.onnx": {Data: float}, "m/1/model.yaml": {Data: []byte(manifest)}}
			m := must(must(models.Open(models.Root{FS: folder}))(t).Get("m", "1"))(t)
			calibration := must(Calibrate(t.Context(), rt, m))(t)
			defer calibration.Close()
			random := rand.New(rand.NewPCG(1, 2))
			sample := func() (tensor []byte) {
				for range 3 * 8 * 8 {
					tensor = binary.NativeEndian.AppendUint32(tensor, math.Float32bits(random.Float32()))
				}
				return tensor
			}
			for range 24 {
				if err := calibration.Add([][]byte{sample()}); err != nil {
					t.Fatal(err)
				}
			}
			quantized := must(calibration.Graph())(t)
			var left []string
			for _, c := range onnx.Convolutions(quantized, must(models.CheckGraph(quantized))(t)) {
				if c.Weights.Floats != nil {
					left = append(left, c.Output)
				}
			}
			if !slices.Equal(left, inFloat) {
				t.Errorf("the convolutions %q are in float, want %q", left, inFloat)
			}
			if bytes.Contains(quantized, []byte("first-weights")) != (name == "branch") {
				t.Error("float weights must stay in the file exactly if something still reads them")
			}
			input := sample()
			answer := func(file []byte) []float32 {
				graph := must(rt.LoadGraph(file))(t)
				defer graph.Close()
				return must(graph.Run(input, nil))(t)[0].Data
			}
			want, got := answer(float), answer(quantized)
			for i := range want {
				if math.Abs(float64(got[i]-want[i])) > 0.02 || slices.Equal(got, want) {
					t.Fatalf("got %v, want nearly but not exactly %v", got, want)
				}
			}
		})
	}
}

func TestWeightsHaveSevenBitsAndAScaleForEachChannel(t *testing.T) {
	w := onnx.Weight{Shape: []int{3, 2}, Floats: []float32{1, -0.25, 0.001, -0.003, 0, 0}}
	want := []int8{63, -16, 21, -63, 0, 0}
	if got := must(quantizeWeights("w", w))(t)[0].Int8s; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	w.Floats[0] = float32(math.NaN())
	if _, err := quantizeWeights("w", w); err == nil {
		t.Error("a weight that is NaN was rounded")
	}
}

func TestAGraphWithOnlyALastLayerIsRefused(t *testing.T) {
	file := must(onnx.Extend(onnx.Empty("one"), onnx.Extension{
		Nodes:   []onnx.Node{{Op: "Conv", Inputs: []string{"x", "w"}, Outputs: []string{"y"}}},
		Weights: []onnx.Weight{{Name: "w", Shape: []int{1, 1, 1, 1}, Floats: []float32{1}}},
	}))(t)
	if _, err := readNetwork(file); !errors.Is(err, ErrNoConvolution) {
		t.Errorf("got %v", err)
	}
}

func TestDamagedGraphsCauseNoPanic(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	quantized := 0
	for _, name := range must(filepath.Glob("testdata/*.onnx"))(t) {
		file := must(os.ReadFile(name))(t)
		for range 300 {
			damaged := bytes.Clone(file)
			damaged[random.IntN(len(damaged))] = byte(random.IntN(256))
			if n, err := readNetwork(damaged); err == nil {
				_, _ = n.probeGraph(1)
				_, _ = n.quantized(make([]span, len(n.inputs)))
				quantized++
			}
		}
	}
	if quantized == 0 {
		t.Error("no damaged graph has reached the quantiser")
	}
}
