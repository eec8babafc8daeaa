package session_test

import (
	"context"
	"errors"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/session"
	"github.com/assay-vision/assay/inference/session/sessiontest"
	"github.com/assay-vision/assay/inspection"
)

// A session must handle outputs whose number of rows changes from run to run. The test graph returns 16 rows during
// warm-up, and none for some images. It has no batch axis, so only batch size 1 is available.
func TestDynamicRowCount(t *testing.T) {
	m := sessiontest.Export(t, "found", "image", 4, 4, sessiontest.FoundOutput, "batch_sizes: [1, 2]")
	d, err := decode.New(m.Manifest)
	if err != nil {
		t.Fatal(err)
	}
	s := open(t, newRuntime(t), m)
	b := sessiontest.Lease(t, s, 1)
	defer b.Release()
	for _, dark := range [][]int{{5}, {}, {0, 1, 15}, {2}, {}} {
		pixels := slices.Repeat([]float32{1}, 16)
		for i, at := range dark {
			pixels[at] = float32(i) / 8
		}
		got, err := d.Decode(
			sessiontest.Run(t, b, pixels),
			0,
			inspection.Placement{ScaleX: 1, ScaleY: 1, Width: 4, Height: 4},
		)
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
		m := sessiontest.Export(t, graph, "x", 2, 2, "output: {decoder: yolov8, tensors: {output: a_score}}")
		s, err := newRuntime(t).Open(t.Context(), m, backend.OpenOptions{MaxLeases: 1})
		if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, %v; want ErrInvalid with %s", graph, s, err, want)
		}
	}
}

// Some graphs drop axes of length 1, so their output tensor has the wrong shape when there is exactly one detection.
// That inference must fail, but the session must remain usable.
func TestSqueezedOutputFailsOnlyThatRun(t *testing.T) {
	m := sessiontest.Export(t, "found-squeezed", "image", 4, 4, sessiontest.FoundOutput)
	s := open(t, newRuntime(t), m)
	pixels := slices.Repeat([]float32{1}, 16)
	for _, dark := range []int{2, 1, 3, 1, 1, 2} {
		func() {
			b := sessiontest.Lease(t, s, 1)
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
	if leased, free := s.Pool(1); leased != 0 || free != 2 {
		t.Errorf("%d leases are out and %d are free, want 0 and 2", leased, free)
	}
}

// Outputs of every type are converted to float32, and integers below 2^24 stay exact.
func TestOutputsAreCastToFloat32(t *testing.T) {
	for graph, samples := range map[string][][]float32{
		// 0.333251953125 is exactly representable in float16.
		"types":       {{0.333251953125, 1<<24 - 1, 7, -2}, {0.5, -3, 1 << 20, 65536}},
		"small-types": {{0.3, 255, 1, -2}, {0.5, 0, 0, 0.25}},
	} {
		m := sessiontest.Export(t, graph, "x", 2, 2,
			"output: {decoder: detections, tensors: {scores: scores, boxes: boxes, labels: labels, count: count}}",
			"batch_sizes: [1, 2]")
		s := open(t, newRuntime(t), m)
		if len(s.Fallbacks()) > 0 {
			t.Errorf("%s: got fallbacks %q, want none", graph, s.Fallbacks())
		}
		for size := 1; size <= 2; size++ {
			b := sessiontest.Lease(t, s, size)
			for range 2 { // run twice to test reusing the output memory
				for _, o := range sessiontest.Run(t, b, samples[:size]...) {
					for at, v := range samples[:size] {
						want := map[string][]float32{"scores": v[:1], "boxes": v, "labels": v[1:2], "count": v[2:3]}[o.Name]
						if want == nil || o.Shape[0] != int64(size) || !slices.Equal(sessiontest.Part(o, at), want) {
							t.Errorf("%s: batch of %d: %s %v: got %v, want %v",
								graph, size, o.Name, o.Shape, sessiontest.Part(o, at), want)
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
			s := open(t, newRuntime(t), sessiontest.Export(t, c.graph, "x", 2, 6, output, "batch_sizes: "+c.sizes))
			if got := s.BatchSizes(); !slices.Equal(got, c.want) {
				t.Errorf("got batch sizes %v, want %v", got, c.want)
			}
			switch got := s.Fallbacks(); {
			case c.reason == "" && len(got) > 0,
				c.reason != "" && (len(got) != 1 || !strings.Contains(got[0], c.reason)):
				t.Errorf("got fallbacks %q, want %q", got, c.reason)
			}
			size := c.want[len(c.want)-1]
			b := sessiontest.Lease(t, s, size)
			defer b.Release()
			sample := []float32{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12}
			outs := sessiontest.Run(t, b, slices.Repeat([][]float32{sample}, size)...)
			got := sessiontest.Part(outs[0], size-1)
			if !slices.Equal(outs[0].Shape, []int64{int64(size), 6, 2}) || !slices.Equal(got, sample) {
				t.Errorf("got %v %v, want the image", outs[0].Shape, got)
			}
			if _, err := s.Lease(16); !errors.Is(err, inspection.ErrInvalid) {
				t.Errorf("lease of 16: got %v, want ErrInvalid", err)
			}
		})
	}
}

// Open tests whether a model supports batches by running it on noise. Both the float32 and the int8 variant of the
// bundled model must pass that test, despite rounding differences.
func TestShippedModelSupportsBatches(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	for _, variant := range sessiontest.Shipped(t).Manifest.VariantNames() {
		s, err := newRuntime(t).Open(t.Context(), sessiontest.Shipped(t), backend.OpenOptions{Variant: variant})
		if err != nil {
			t.Fatal(err)
		}
		if got := s.BatchSizes(); !slices.Equal(got, sessiontest.Shipped(t).Manifest.BatchSizes) ||
			len(s.Fallbacks()) > 0 {
			t.Errorf("%s: got batch sizes %v and %q, want those of the manifest", variant, got, s.Fallbacks())
		}
		_ = s.Close()
	}
}

// fillNoise must write the same noise into every sample of a batch. The values must lie in the range of normalised
// pixel values.
func TestFillNoise(t *testing.T) {
	m := sessiontest.Export(
		t,
		"columns",
		"x",
		2,
		6,
		"output: {decoder: yolov8, tensors: {output: output}}",
		"batch_sizes: [1, 2]",
	)
	m.Manifest.Inputs[0].Scale = 1. / 255
	m.Manifest.Inputs[0].Mean = []float64{0.5}
	m.Manifest.Inputs[0].Std = []float64{0.5}
	s := open(t, newRuntime(t), m)
	b := sessiontest.Lease(t, s, 2)
	defer b.Release()
	session.FillNoise(b)
	values := session.Floats(b.Inputs()[0])
	if !slices.Equal(values[:12], values[12:]) || slices.Min(values) < -1 || slices.Max(values) > 1 ||
		slices.Max(values)-slices.Min(values) < 0.5 {
		t.Errorf("got %v, want one noise of -1..1 twice", values)
	}
}

// Open runs the model a few times to find out whether it supports batches. If the scheduler refuses one of those runs,
// Open must fail. It must not conclude that batches are unsupported.
func TestBatchProbeReturnsSchedulerError(t *testing.T) {
	m := sessiontest.Export(
		t,
		"columns",
		"x",
		2,
		6,
		"output: {decoder: yolov8, tensors: {output: output}}",
		"batch_sizes: [1, 2]",
	)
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
	if s, err := newRuntime(t).Open(t.Context(), m, o); !errors.Is(err, busy) {
		t.Errorf("got %v, %v, want what Warm said", s, err)
	}
}

// A manifest can set additional model inputs to constants, either per sample or per batch. This test covers both kinds.
// It also checks that an input with a default value in the graph keeps that value.
func TestConstantInputs(t *testing.T) {
	m := sessiontest.Export(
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
	s := open(t, newRuntime(t), m)
	if got := s.BatchSizes(); !slices.Equal(got, []int{1, 3}) {
		t.Fatalf("got batch sizes %v and fallbacks %q, want [1 3]", got, s.Fallbacks())
	}
	samples := [][]float32{{0.25, 0.5, 0.75, 1}, {0, 0, 1, 1}, {0.5, 0.5, 1, 1}}
	for _, size := range []int{3, 1} {
		for range 3 { // Repeat, to check that pooled tensors keep their constants when they are reused.
			b := sessiontest.Lease(t, s, size)
			for _, o := range sessiontest.Run(t, b, samples[:size]...) {
				for at, v := range samples[:size] {
					want := map[string][]float32{
						"boxes":  {v[0] * 640, v[1] * 480, v[2] * 640, v[3] * 480},
						"scores": {(v[0] + 0.25) / 2},
						"labels": {0},
					}[o.Name]
					if got := sessiontest.Part(o, at); !slices.Equal(got, want) {
						t.Errorf("batch of %d, sample %d, %s: got %v, want %v", size, at, o.Name, got, want)
					}
				}
			}
			b.Release()
		}
	}
}
