package quantize

import (
	"encoding/binary"
	"log/slog"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/fstest"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/internal/testutil/testenv"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

// floatAndInt8Answers calibrates a graph with the samples. It returns the answers for the last sample: that of the float
// graph in ONNX Runtime, and that of the int8 graph in OpenVINO.
func floatAndInt8Answers(t *testing.T, float []byte, samples ...[]float32) (want, got []float32) {
	t.Helper()
	testenv.Need(t, testenv.LacksOpenVINO())
	rt := must(runtimes.New(runtimes.Config{OpenVINO: testenv.OpenVINO()}, slog.New(slog.DiscardHandler)))(t)
	folder := fstest.MapFS{"m/1/model.onnx": {Data: float}, "m/1/model.yaml": {Data: []byte(manifest)}}
	model := func() *models.Model { return must(must(models.Open(models.Root{FS: folder}))(t).Get("m", "1"))(t) }
	calibration := must(Calibrate(t.Context(), rt, model()))(t)
	defer calibration.Close()
	var input []byte
	for _, sample := range samples {
		input = must(binary.Append(nil, binary.NativeEndian, sample))(t)
		if err := calibration.Add([][]byte{input}); err != nil {
			t.Fatal(err)
		}
	}
	v := models.Variant{Name: "int8", File: "int8.onnx", Runtime: models.OpenVINO, Precision: models.PrecisionInt8}
	folder["m/1/"+v.File] = &fstest.MapFile{Data: must(calibration.Graph())(t)}
	folder["m/1/model.yaml"].Data = []byte(manifest + models.VariantsText([]models.Variant{v}))
	answer := func(variant string) []float32 {
		session := must(rt.Open(t.Context(), model(), backend.OpenOptions{Variant: variant}))(t)
		defer session.Close()
		batch := must(session.Lease(1))(t)
		defer batch.Release()
		copy(batch.Inputs()[0], input)
		return slices.Clone(must(batch.Run())(t)[0].Data)
	}
	return answer(models.DefaultVariant), answer(v.Name)
}

func isWithin(tolerance float64, got, want []float32) bool {
	return slices.EqualFunc(got, want, func(a, b float32) bool { return math.Abs(float64(a-b)) <= tolerance })
}

func TestOpenVINORunsTheInt8GraphsOfExports(t *testing.T) {
	for _, name := range must(filepath.Glob("testdata/*.onnx"))(t) {
		t.Run(filepath.Base(name), func(t *testing.T) {
			random := rand.New(rand.NewPCG(1, 2))
			samples := make([][]float32, 8)
			for i := range len(samples) * 3 * 8 * 8 {
				samples[i%len(samples)] = append(samples[i%len(samples)], random.Float32())
			}
			want, got := floatAndInt8Answers(t, must(os.ReadFile(name))(t), samples...)
			if !isWithin(0.02, got, want) || slices.Equal(got, want) {
				t.Errorf("got %v, want nearly but not exactly %v", got, want)
			}
		})
	}
}

// Without VNNI, OpenVINO adds two products of uint8 and int8 in 16 bits. Here every input and every weight has its
// largest value, so weights of 8 bits would halve the answer on such a processor.
func TestTheLargestProductsDoNotSaturateInOpenVINO(t *testing.T) {
	const channels = 32
	mean := func(name string, sign float32, outputs, inputs, side int) onnx.Weight {
		taps := inputs * side * side
		values := slices.Repeat([]float32{sign / float32(taps)}, outputs*taps)
		return onnx.Weight{Name: name, Shape: []int{outputs, inputs, side, side}, Floats: values}
	}
	for name, c := range map[string]struct{ darkest, sign float32 }{
		"positive weights":           {0, 1},
		"negative weights":           {0, -1},
		"an input with a zero point": {-0.3, 1},
		"a symmetric input":          {-1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			var g onnxtest.Graph
			g.Weights = []onnx.Weight{
				mean("stem", 1, channels, 3, 3), mean("wide", 1, channels, channels, 3),
				mean("pointwise", c.sign, channels, channels, 1), mean("last", c.sign, 4, channels, 1),
			}
			x := g.Input("x", "float32", 1, 3, 8, 8)
			for _, w := range g.Weights {
				x = g.Op("Conv", nil, x, w.Name)
			}
			g.Output("y", g.Op("Flatten", nil, g.Op("GlobalAveragePool", nil, x)), 1, 4)
			plain := func(level float32) []float32 { return slices.Repeat([]float32{level}, 3*8*8) }
			want, got := floatAndInt8Answers(t, g.File(t), plain(c.darkest), plain(1))
			if !isWithin(1e-4, want, []float32{1, 1, 1, 1}) || !isWithin(0.02, got, want) {
				t.Errorf("got %v in int8 and %v in float, want 1 in both", got, want)
			}
		})
	}
}
