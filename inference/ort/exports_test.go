package ort

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"unsafe"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// export returns a model made from a graph in testdata, with the given input size and additional manifest lines.
func export(t testing.TB, graph, input string, width, height int, lines ...string) *models.Model {
	t.Helper()
	b, err := os.ReadFile("testdata/" + graph + ".onnx")
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf(
		"task: detect\ninputs: [{name: %s, layout: NCHW, width: %d, height: %d, color: gray, resize: stretch}]\n"+
			"labels: [a, b]\n%s\n",
		input,
		width,
		height,
		strings.Join(lines, "\n"),
	)
	repo, err := models.Open(models.Root{
		Name: "test",
		FS:   fstest.MapFS{"export/1/model.onnx": {Data: b}, "export/1/model.yaml": {Data: []byte(text)}},
	})
	if err != nil {
		t.Fatal(err)
	}
	m, err := repo.Get("export", "")
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// run copies the samples into the input of batch b, runs the model and returns its outputs.
func run(t *testing.T, b backend.Batch, samples ...[]float32) []decode.Output {
	t.Helper()
	slab := b.Inputs()[0]
	values := unsafe.Slice((*float32)(unsafe.Pointer(unsafe.SliceData(slab))), len(slab)/4)
	copy(values, slices.Concat(samples...))
	outs, err := b.Run()
	if err != nil {
		t.Fatal(err)
	}
	return outs
}

const foundOutput = "output: {decoder: detections, tensors: {scores: scores, boxes: boxes, labels: " +
	"labels}, box_unit: pixel, label_offset: 1}"

// A session must handle outputs whose number of rows changes from run to run. The test graph returns 16 rows during
// warm-up, and none for some images. It has no batch axis, so only batch size 1 is available.
func TestDynamicRowCount(t *testing.T) {
	m := export(t, "found", "image", 4, 4, foundOutput, "batch_sizes: [1, 2]")
	d, err := decode.New(m.Manifest)
	if err != nil {
		t.Fatal(err)
	}
	s := open(t, newRuntime(t, Config{}), m)
	b := lease(t, s, 1)
	defer b.Release()
	for _, dark := range [][]int{{5}, {}, {0, 1, 15}, {2}, {}} {
		pixels := slices.Repeat([]float32{1}, 16)
		for i, at := range dark {
			pixels[at] = float32(i) / 8
		}
		got, err := d.Decode(run(t, b, pixels), 0, inspection.Placement{ScaleX: 1, ScaleY: 1, Width: 4, Height: 4})
		if err != nil || len(got.Candidates) != len(dark) {
			t.Fatalf("%v: got %v, %v", dark, got.Candidates, err)
		}
		for i, at := range dark {
			x, y := float64(at%4), float64(at/4)
			want := inspection.Candidate{
				Class: []string{"a", "b"}[at%2],
				Score: 1 - float64(pixels[at]),
				Box:   inspection.Box{X1: x, Y1: y, X2: x + 1, Y2: y + 1},
			}
			if !reflect.DeepEqual(got.Candidates[i], want) {
				t.Errorf("%v: got %+v, want %+v", dark, got.Candidates[i], want)
			}
		}
	}
}

// A scalar output must be rejected, whether or not the graph declares its shape.
func TestScalarOutputIsRejected(t *testing.T) {
	for graph, want := range map[string]string{
		"scalar":        `output.tensors.output: the manifest asks for 3 axes, the graph's output "a_score" has 0: []`,
		"scalar-unsaid": `output "a_score" has 0 axes, the decoder yolov8 asks for 3 (output.tensors.output): export the graph so`,
	} {
		m := export(t, graph, "x", 2, 2, "output: {decoder: yolov8, tensors: {output: a_score}}")
		s, err := newRuntime(t, Config{}).Open(t.Context(), m, backend.OpenOptions{MaxLeases: 1})
		if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, %v; want ErrInvalid with %s", graph, s, err, want)
		}
	}
}

// Some graphs drop axes of length 1, so their output tensor has the wrong shape when there is exactly one detection.
// That inference must fail, but the session must remain usable.
func TestSqueezedOutputFailsOnlyThatRun(t *testing.T) {
	m := export(t, "found-squeezed", "image", 4, 4, foundOutput)
	s := open(t, newRuntime(t, Config{}), m)
	pixels := slices.Repeat([]float32{1}, 16)
	for _, dark := range []int{2, 1, 3, 1, 1, 2} {
		func() {
			b := lease(t, s, 1)
			defer b.Release()
			slab := b.Inputs()[0]
			copy(unsafe.Slice((*float32)(unsafe.Pointer(unsafe.SliceData(slab))), 16),
				slices.Concat(make([]float32, dark), pixels[dark:]))
			outs, err := b.Run()
			const why = `output "scores" has 0 axes, the decoder detections asks for 1 or 2`
			switch {
			case dark == 1 && (!errors.Is(err, inspection.ErrModelOutput) || !strings.Contains(err.Error(), why)):
				t.Errorf("one row: got %v, %v; want ErrModelOutput that names scores", outs, err)
			case dark > 1 && (err != nil || outs[0].Shape[0] != int64(dark)):
				t.Errorf("%d rows: got %v, %v", dark, outs, err)
			}
		}()
	}
	if s.leased != 0 || len(s.free[1]) != 2 {
		t.Errorf("%d leases are out and %d are free, want 0 and 2", s.leased, len(s.free[1]))
	}
}

// Outputs of every type are converted to float32, and integers below 2^24 stay exact.
func TestOutputsAreCastToFloat32(t *testing.T) {
	for graph, samples := range map[string][][]float32{
		// 0.333251953125 is exactly representable in float16.
		"types":       {{0.333251953125, 1<<24 - 1, 7, -2}, {0.5, -3, 1 << 20, 65536}},
		"small-types": {{0.3, 255, 1, -2}, {0.5, 0, 0, 0.25}},
	} {
		m := export(t, graph, "x", 2, 2,
			"output: {decoder: detections, tensors: {scores: scores, boxes: boxes, labels: labels, count: count}}",
			"batch_sizes: [1, 2]")
		s := open(t, newRuntime(t, Config{}), m)
		if len(s.Fallbacks()) > 0 {
			t.Errorf("%s: got fallbacks %q, want none", graph, s.Fallbacks())
		}
		for size := 1; size <= 2; size++ {
			b := lease(t, s, size)
			for range 2 { // run twice to test reusing the output memory
				for _, o := range run(t, b, samples[:size]...) {
					for at, v := range samples[:size] {
						want := map[string][]float32{"scores": v[:1], "boxes": v, "labels": v[1:2], "count": v[2:3]}[o.Name]
						if want == nil || o.Shape[0] != int64(size) || !slices.Equal(part(o, at), want) {
							t.Errorf("%s: batch of %d: %s %v: got %v, want %v",
								graph, size, o.Name, o.Shape, part(o, at), want)
						}
					}
				}
			}
			b.Release()
		}
	}
	if got := float32(math.Float32frombits(0x3eaaa000)); got != 0.333251953125 {
		t.Errorf("the example of half precision is %v", got)
	}
}

// Batch support is determined by running a batch of 2, not by the graph's declared shapes.
func TestBatchSupportProbe(t *testing.T) {
	const output = "output: {decoder: yolov8, tensors: {output: output}}"
	for _, c := range []struct {
		graph, sizes string
		want         []int
		// reason is text that Session.Fallbacks must contain. It is empty if no fallback is expected.
		reason string
	}{
		{"columns", "[1, 2, 4]", []int{1, 2, 4}, ""},
		{"columns", "[4]", []int{4}, ""},
		{"columns-declared-one", "[1, 2, 4]", []int{1, 2, 4}, ""},
		{"columns-one", "[1]", []int{1}, ""},
		{"columns-one", "[1, 2, 4]", []int{1}, `batch_sizes 1 2 4: the graph's input "x" has a fixed batch of 1: samples run one by one`},
		{"columns-one", "[8]", []int{1}, "batch_sizes 8: the graph's input"},
		{"columns-merged", "[1, 2, 4]", []int{1}, `output "output" of a batch of 2 has shape [1 6 4]`},
		{"columns-stuck", "[1, 4]", []int{1}, "a batch of 2 does not run ("},
		{"columns-stuck", "[1]", []int{1}, ""},
		{
			"columns-of-the-first", "[4]",
			[]int{1},
			`batch_sizes 4: output "output" of a batch of 2 is not the same for both samples when they are the same image`,
		},
		{"columns-of-the-first", "[1, 2, 4]", []int{1}, "is not the same for both samples"},
		{"columns-by-the-batch", "[1, 2]", []int{1}, `output "output" of an image is not the same in a batch of 2 as alone`},
		{"columns-of-one-scale", "[1, 2]", []int{1}, "batch_sizes 1 2: one scale is made for all images of a batch " +
			"(DynamicQuantizeLinear)"},
		{"columns-of-one-scale", "[1]", []int{1}, ""},
	} {
		t.Run(c.graph+" "+c.sizes, func(t *testing.T) {
			s := open(t, newRuntime(t, Config{}), export(t, c.graph, "x", 2, 6, output, "batch_sizes: "+c.sizes))
			if got := s.BatchSizes(); !slices.Equal(got, c.want) {
				t.Errorf("got batch sizes %v, want %v", got, c.want)
			}
			switch got := s.Fallbacks(); {
			case c.reason == "" && len(got) > 0,
				c.reason != "" && (len(got) != 1 || !strings.Contains(got[0], c.reason)):
				t.Errorf("got fallbacks %q, want %q", got, c.reason)
			}
			size := c.want[len(c.want)-1]
			b := lease(t, s, size)
			defer b.Release()
			sample := []float32{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12}
			outs := run(t, b, slices.Repeat([][]float32{sample}, size)...)
			got := part(outs[0], size-1)
			if !slices.Equal(outs[0].Shape, []int64{int64(size), 6, 2}) || !slices.Equal(got, sample) {
				t.Errorf("got %v %v, want the image", outs[0].Shape, got)
			}
			if _, err := s.Lease(16); !errors.Is(err, inspection.ErrInvalid) {
				t.Errorf("lease of 16: got %v, want ErrInvalid", err)
			}
		})
	}
}

func TestFixedBatch(t *testing.T) {
	m := models.Manifest{Constants: []models.Constant{{Name: "size"}}}
	pixels := func(shape ...int64) models.TensorInfo { return models.TensorInfo{Name: "x", Shape: shape} }
	size := func(shape ...int64) models.TensorInfo { return models.TensorInfo{Name: "size", Shape: shape} }
	for _, c := range []struct {
		inputs []models.TensorInfo
		name   string
		want   int64
	}{
		{[]models.TensorInfo{pixels(-1, 3, 8, 8)}, "", 0},
		{[]models.TensorInfo{pixels(1, 3, 8, 8)}, "x", 1},
		{[]models.TensorInfo{pixels(4, 3, 8, 8)}, "x", 4},
		{[]models.TensorInfo{pixels(3, 8, 8)}, "x", 1},
		{[]models.TensorInfo{pixels(-1, 3, 8, 8), size(2)}, "", 0},
		{[]models.TensorInfo{pixels(-1, 3, 8, 8), size(-1, 2)}, "", 0},
		{[]models.TensorInfo{pixels(-1, 3, 8, 8), size(1, 2)}, "size", 1},
	} {
		if name, got := fixedBatch(m, models.GraphInfo{Inputs: c.inputs}); name != c.name || got != c.want {
			t.Errorf("%v: got %q, %d, want %q, %d", c.inputs, name, got, c.name, c.want)
		}
	}
}

// An output of shape [2] can mean two detections in one image, if the model has no batch axis. It must not be mistaken
// for the results of a batch of two images.
func TestBatchShapeProblem(t *testing.T) {
	s := &Session{manifest: export(t, "found", "image", 4, 4, foundOutput).Manifest}
	outs := func(batch ...int64) []decode.Output {
		return []decode.Output{
			{Name: "scores", Shape: batch},
			{Name: "labels", Shape: batch},
			{Name: "boxes", Shape: append(slices.Clone(batch), 4)},
		}
	}
	if got := s.batchShapeProblem(outs(2, 7), 2); got != "" {
		t.Errorf("two samples of seven: got %q, want no fault", got)
	}
	for _, shape := range [][]int64{{2}, {3, 2}, {1, 2}} {
		if got := s.batchShapeProblem(outs(shape...), 2); got == "" {
			t.Errorf("scores of %v: got no fault", shape)
		}
	}
}

// A sample must give the same outputs in a batch as on its own. Lists of detections are allowed to differ in order and
// length. All other outputs are compared element by element.
func TestBatchInconsistency(t *testing.T) {
	rows := &Session{
		manifest: export(t, "found", "image", 4, 4, foundOutput).Manifest,
		outputs:  []string{"boxes", "labels", "scores"},
	}
	found := func(n int, boxes, labels, scores []float32) []decode.Output {
		k := int64(len(scores) / n)
		return []decode.Output{
			{Name: "boxes", Shape: []int64{int64(n), k, 4}, Data: boxes},
			{Name: "labels", Shape: []int64{int64(n), k}, Data: labels},
			{Name: "scores", Shape: []int64{int64(n), k}, Data: scores},
		}
	}
	a := []float32{1, 2, 3, 4}
	b := []float32{5, 6, 7, 8}
	none := []float32{0, 0, 0, 0}
	both := found(2, slices.Concat(a, b, a, b), []float32{0, 1, 0, 1}, []float32{0.9, 0.9, 0.9, 0.9})
	for name, c := range map[string]struct {
		two, alone []decode.Output
		want       string
	}{
		"the same":         {both, found(1, slices.Concat(a, b), []float32{0, 1}, []float32{0.9, 0.9}), ""},
		"in another order": {both, found(1, slices.Concat(b, a), []float32{1, 0}, []float32{0.9, 0.9}), ""},
		"another number":   {both, found(1, a, []float32{0}, []float32{0.9}), ""},
		"alone it fails":   {both, nil, ""},
		"nothing found":    {found(2, nil, nil, nil), found(1, nil, nil, nil), ""},
		"others alone": {
			both, found(1, slices.Concat(b, b), []float32{0, 1}, []float32{0.9, 0.9}),
			`output "boxes" of an image is not the same in a batch of 2 as alone`,
		},
		"none in the second": {
			found(2, slices.Concat(a, b, none, none), []float32{0, 1, 0, 0}, []float32{0.9, 0.9, 0, 0}), nil,
			`output "boxes" of a batch of 2 is not the same for both`,
		},
		"labels differ": {found(2, slices.Concat(a, b, a, b), []float32{0, 1, 1, 1}, []float32{0.9, 0.9, 0.9, 0.9}), nil, `output "labels"`},
	} {
		got := rows.batchInconsistency(c.two, c.alone)
		if (got == "") != (c.want == "") || !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestOutputsDiffer(t *testing.T) {
	nan := float32(math.NaN())
	inf := float32(math.Inf(1))
	many := func(v float32, others ...float32) []float32 {
		return append(slices.Repeat([]float32{v}, 100), others...)
	}
	for _, c := range []struct {
		name string
		a, b []float32
		want bool
	}{
		{"equal", []float32{1, 0, -3}, []float32{1, 0, -3}, false},
		{"nothing", nil, nil, false},
		{"zeros", make([]float32, 9), make([]float32, 9), false},
		{"rounding", []float32{1, 100, -0.5}, []float32{1.0001, 100.01, -0.50001}, false},
		{"a step of int8", []float32{1, 0.5, 0.004}, []float32{0.996, 0.504, 0}, false},
		{"none for the second", []float32{1, 2, 3}, []float32{0, 0, 0}, true},
		{"few peaks, and none", append(make([]float32, 1000), 0.3, 0.4), make([]float32, 1002), true},
		{"a choice that fell the other way", many(1, 5), many(1, 50), false},
		{"another length", []float32{1}, []float32{1, 1}, true},
		{"no numbers", []float32{nan, inf}, []float32{nan, inf}, false},
		{"no number and one", []float32{nan}, []float32{1}, true},
		{"infinite and not", []float32{inf, 1}, []float32{2, 1}, true},
	} {
		if got := outputsDiffer(c.a, c.b); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

// Open tests whether a model supports batches by running it on noise. Both the float32 and the int8 variant of the
// bundled model must pass that test, despite rounding differences.
func TestShippedModelSupportsBatches(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	for _, variant := range shipped(t).Manifest.VariantNames() {
		s, err := newRuntime(t, Config{}).Open(t.Context(), shipped(t), backend.OpenOptions{Variant: variant})
		if err != nil {
			t.Fatal(err)
		}
		if got := s.BatchSizes(); !slices.Equal(got, shipped(t).Manifest.BatchSizes) || len(s.Fallbacks()) > 0 {
			t.Errorf("%s: got batch sizes %v and %q, want those of the manifest", variant, got, s.Fallbacks())
		}
		_ = s.Close()
	}
}

// fillNoise must write the same noise into every sample of a batch. The values must lie in the range of normalised
// pixel values.
func TestFillNoise(t *testing.T) {
	m := export(t, "columns", "x", 2, 6, "output: {decoder: yolov8, tensors: {output: output}}", "batch_sizes: [1, 2]")
	m.Manifest.Inputs[0].Scale = 1. / 255
	m.Manifest.Inputs[0].Mean = []float64{0.5}
	m.Manifest.Inputs[0].Std = []float64{0.5}
	s := open(t, newRuntime(t, Config{}), m)
	b := lease(t, s, 2).(*tensors)
	defer b.Release()
	b.fillNoise()
	values := asFloats(b.slabs[0])
	if !slices.Equal(values[:12], values[12:]) || slices.Min(values) < -1 || slices.Max(values) > 1 ||
		slices.Max(values)-slices.Min(values) < 0.5 {
		t.Errorf("got %v, want one noise of -1..1 twice", values)
	}
}

// Open runs the model a few times to find out whether it supports batches. If the scheduler refuses one of those runs,
// Open must fail. It must not conclude that batches are unsupported.
func TestBatchProbeReturnsSchedulerError(t *testing.T) {
	m := export(t, "columns", "x", 2, 6, "output: {decoder: yolov8, tensors: {output: output}}", "batch_sizes: [1, 2]")
	busy := errors.New("no turn")
	turns := 0
	o := backend.OpenOptions{
		MaxLeases: 1,
		Warm: func(_ context.Context, _ int, run func() error) error {
			if turns++; turns == 1 {
				return busy
			}
			return run()
		},
	}
	if s, err := newRuntime(t, Config{}).Open(t.Context(), m, o); !errors.Is(err, busy) {
		t.Errorf("got %v, %v, want what Warm said", s, err)
	}
}

// A manifest can set additional model inputs to constants, either per sample or per batch. This test covers both kinds.
// It also checks that an input with a default value in the graph keeps that value.
func TestConstantInputs(t *testing.T) {
	m := export(
		t,
		"sizes",
		"images",
		2,
		2,
		"output: {decoder: detections, tensors: {scores: scores, boxes: boxes, labels: labels}, box_unit: pixel}",
		"constants: [{name: more, type: float32, values: [0.25]}, {name: orig_target_sizes, type: int64, values: "+
			"[640, 480]}]",
		"batch_sizes: [1, 3]",
	)
	s := open(t, newRuntime(t, Config{}), m)
	if got := s.BatchSizes(); !slices.Equal(got, []int{1, 3}) {
		t.Fatalf("got batch sizes %v and fallbacks %q, want [1 3]", got, s.Fallbacks())
	}
	samples := [][]float32{{0.25, 0.5, 0.75, 1}, {0, 0, 1, 1}, {0.5, 0.5, 1, 1}}
	for _, size := range []int{3, 1} {
		for range 3 { // Repeat, to check that pooled tensors keep their constants when they are reused.
			b := lease(t, s, size)
			for _, o := range run(t, b, samples[:size]...) {
				for at, v := range samples[:size] {
					want := map[string][]float32{
						"boxes":  {v[0] * 640, v[1] * 480, v[2] * 640, v[3] * 480},
						"scores": {(v[0] + 0.25) / 2},
						"labels": {0},
					}[o.Name]
					if got := part(o, at); !slices.Equal(got, want) {
						t.Errorf("batch of %d, sample %d, %s: got %v, want %v", size, at, o.Name, got, want)
					}
				}
			}
			b.Release()
		}
	}
}

func TestEncodeConstants(t *testing.T) {
	for kind, want := range map[models.TensorType]string{
		models.Float32: "0000803f00000000",
		models.Float64: "000000000000f03f0000000000000000",
		models.Int64:   "01000000000000000000000000000000",
		models.Int32:   "0100000000000000",
		models.Uint8:   "0100",
		models.Bool:    "0100",
	} {
		_, b, err := encodeConstant(models.Constant{Type: kind, Values: []float64{1, 0}})
		// The expected bytes are little-endian, like all supported platforms.
		if got := fmt.Sprintf("%x", b); err != nil || got != want {
			t.Errorf("%s: got %s, %v, want %s", kind, got, err, want)
		}
	}
	_, _, err := encodeConstant(models.Constant{Type: "string", Values: []float64{1}})
	if !errors.Is(err, inspection.ErrInvalid) {
		t.Errorf("string: got %v, want ErrInvalid", err)
	}
}
