package ort

import (
	"bytes"
	"image"
	"image/png"
	"math"
	"slices"
	"testing"

	onnx "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/models"
)

// eightBits returns an int8 test model that outputs raw sums of products. Its manifest declares a sigmoid activation,
// because Assay would otherwise refuse outputs that are quantised so coarsely.
func eightBits(t *testing.T, graph string) *models.Model {
	t.Helper()
	m := export(t, graph, "x", 2, 2, "output: {decoder: yolov8, tensors: {output: output}}")
	return withManifest(m, func(m *models.Manifest) { m.Output.Activation = models.ActivationSigmoid })
}

// Sums of int8 products must not overflow. On CPUs without VNNI instructions, ONNX Runtime's fast kernels clamp the sum
// of two products to 16 bits. With those kernels, this graph would output 65532.
func TestInt8AccumulationIsExact(t *testing.T) {
	s := open(t, newRuntime(t, Config{}), eightBits(t, "eight-bits"))
	b := lease(t, s, 1)
	defer b.Release()
	const want = 4 * 255 * 127
	for _, got := range run(t, b, []float32{255, 255, 255, 255})[0].Data {
		if got != want {
			t.Fatalf("four pixels of 255 times 127 are %v, want %d", got, want)
		}
	}
}

// roundings is how much each output tensor of an int8 graph may differ with and without graph optimisation. Differences
// arise when a value ending in .5 is rounded up in one case and down in the other.
var roundings = map[string]float64{"scores": 0.01, "boxes": 2} // boxes in px

// The bundled int8 models must not overflow on CPUs without VNNI instructions, where ONNX Runtime's fast kernels can
// handle only 7-bit weights. The expected outputs come from running each model with optimisations off. ONNX Runtime
// then uses float32, which represents these integers exactly.
func TestShippedInt8GraphsAreExact(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	repo, err := models.Open(models.Shipped())
	if err != nil {
		t.Fatal(err)
	}
	held := 0
	for _, e := range repo.List() {
		for _, v := range e.Model.Manifest.Variants {
			held++
			t.Run(e.Name+" "+v.Name, func(t *testing.T) {
				opened, err := newRuntime(t,
					Config{}).Open(t.Context(), e.Model, backend.OpenOptions{Variant: v.Name})
				if err != nil {
					t.Fatal(err)
				}
				defer func() { _ = opened.Close() }()
				s := opened.(*Session)
				b := lease(t, s, 1).(*tensors)
				defer b.Release()
				exact := rawSession(t, s, e.Model, v.Name, onnx.GraphOptimizationLevelDisableAll)
				fast := rawSession(t, s, e.Model, v.Name, onnx.GraphOptimizationLevelEnableAll)
				for _, p := range e.Model.Manifest.Golden.Images {
					fillGrey(t, b, e.Model, p)
					want := answers(t, b, exact)
					for name, network := range map[string]network{
						"as the node runs it": b.network,
						"by the fast kernels": fast,
					} {
						for i, got := range answers(t, b, network) {
							if mismatched := furthest(got.Data, want[i].Data); !(mismatched <= roundings[got.Name]) {
								t.Errorf("%s, %s: %s are off by %g, want %g at most",
									p.Image, name, got.Name, mismatched, roundings[got.Name])
							}
						}
					}
				}
			})
		}
	}
	if held == 0 {
		t.Error("no model that ships has a second graph: this test holds nothing")
	}
}

// rawSession opens a graph directly with ONNX Runtime, bypassing our session options.
func rawSession(
	t *testing.T,
	s *Session,
	m *models.Model,
	variant string,
	level onnx.GraphOptimizationLevel,
) network {
	t.Helper()
	graph, err := m.VariantGraph(variant)
	if err != nil {
		t.Fatal(err)
	}
	o, err := onnx.NewSessionOptions()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = o.Destroy() }()
	if err := o.SetGraphOptimizationLevel(level); err != nil {
		t.Fatal(err)
	}
	session, err := onnx.NewDynamicAdvancedSessionWithONNXData(graph, []string{m.Manifest.Inputs[0].Name}, s.outputs, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = session.Destroy() })
	return network{{session: session}}
}

// fillGrey fills the input tensor with the grey pixels of golden image p, followed by those of its reference image, if
// any. Images that are larger than the input are subsampled.
func fillGrey(t *testing.T, b *tensors, m *models.Model, p models.GoldenImage) {
	t.Helper()
	rest := b.slabs[0]
	for _, name := range []string{p.Image, p.Reference} {
		if name == "" {
			continue
		}
		data, err := m.File(name)
		if err != nil {
			t.Fatal(err)
		}
		img, err := png.Decode(bytes.NewReader(data))
		if err != nil {
			t.Fatal(err)
		}
		side := m.Manifest.Inputs[0].Width
		step := img.Bounds().Dx() / side
		if img.Bounds() != image.Rect(0, 0, step*side, step*side) {
			t.Fatalf("%s is of %v: this test fills in squares of the input's size, or of a multiple of it",
				name, img.Bounds())
		}
		grey := image.NewGray(image.Rect(0, 0, side, side))
		for y := range side {
			for x := range side {
				grey.Set(x, y, img.At(x*step, y*step))
			}
		}
		rest = rest[copy(rest, grey.Pix):]
	}
	if len(rest) > 0 {
		t.Fatalf("%d bytes of the input are left", len(rest))
	}
}

// answers runs the network and returns a copy of the outputs.
func answers(t *testing.T, b *tensors, network network) []decode.Output {
	t.Helper()
	outs, err := b.run(network)
	if err != nil {
		t.Fatal(err)
	}
	outs = slices.Clone(outs)
	for i := range outs {
		outs[i].Data = slices.Clone(outs[i].Data)
	}
	return outs
}

func furthest(a, b []float32) float64 {
	if len(a) != len(b) {
		return math.Inf(1)
	}
	mismatched := 0.0
	for i := range a {
		mismatched = max(mismatched, math.Abs(float64(a[i])-float64(b[i])))
	}
	return mismatched
}
