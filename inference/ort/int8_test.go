package ort

import (
	"bytes"
	"image"
	"image/png"
	"slices"
	"testing"

	onnx "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/session"
	"github.com/assay-vision/assay/inference/session/sessiontest"
	"github.com/assay-vision/assay/models"
)

// Sums of int8 products must not overflow. On CPUs without VNNI instructions, ONNX Runtime's fast kernels clamp the sum
// of two products to 16 bits. With those kernels, this graph would output 65532.
func TestInt8AccumulationIsExact(t *testing.T) {
	s := open(t, sessiontest.EightBits(t, "eight-bits"))
	b := sessiontest.Lease(t, s, 1)
	defer b.Release()
	const want = 4 * 255 * 127
	for _, got := range sessiontest.Run(t, b, []float32{255, 255, 255, 255})[0].Data {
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
				single := sessiontest.WithManifest(e.Model, func(m *models.Manifest) { m.BatchSizes = []int{1} })
				graph := graphOf(t, single, v.Name)
				file := must(e.Model.VariantGraph(v.Name))
				ours := openGraph(t, processor, graph)
				exact := openGraph(t, rawTarget{file, onnx.GraphOptimizationLevelDisableAll}, graph)
				fast := openGraph(t, rawTarget{file, onnx.GraphOptimizationLevelEnableAll}, graph)
				for _, p := range e.Model.Manifest.Golden.Images {
					want := answers(t, exact, e.Model, p)
					for name, s := range map[string]backend.Session{
						"as the node runs it": ours,
						"by the fast kernels": fast,
					} {
						for i, got := range answers(t, s, e.Model, p) {
							mismatched := sessiontest.LargestDifference(got.Data, want[i].Data)
							if !(mismatched <= roundings[got.Name]) {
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

// fillGrey fills the input tensor with the grey pixels of golden image p, followed by those of its reference image, if
// any. Images that are larger than the input are subsampled.
func fillGrey(t *testing.T, b backend.Batch, m *models.Model, p models.GoldenImage) {
	t.Helper()
	rest := b.Inputs()[0]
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

// rawTarget loads a file directly with ONNX Runtime, bypassing our changes to the graph and our session options.
type rawTarget struct {
	file  []byte
	level onnx.GraphOptimizationLevel
}

func (r rawTarget) Load(g *session.Graph, _ backend.OpenOptions) (session.Network, error) {
	o := must(onnx.NewSessionOptions())
	defer func() { _ = o.Destroy() }()
	must(0, o.SetGraphOptimizationLevel(r.level))
	raw := must(onnx.NewDynamicAdvancedSessionWithONNXData(r.file, g.InputNames(), g.OutputNames(), o))
	return &network{target: processor, signature: g.Signature, single: chain{{session: raw, release: raw.Destroy}}}, nil
}

// answers runs a golden image through a session, and returns a copy of the outputs.
func answers(t *testing.T, s backend.Session, m *models.Model, p models.GoldenImage) []decode.Output {
	t.Helper()
	b := sessiontest.Lease(t, s, 1)
	defer b.Release()
	fillGrey(t, b, m, p)
	outs := slices.Clone(must(b.Run()))
	for i := range outs {
		outs[i].Data = slices.Clone(outs[i].Data)
	}
	return outs
}
