package ort

import (
	"encoding/json"
	"math"
	"testing"

	yalue "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// replaced is an average that models/training/band_pools.py made a product with band matrices, as the file's metadata
// name it.
type replaced struct {
	Input, Output string
	Window        []int // height and width
}

// plain puts an AveragePool beside each product, on the same input, and makes both outputs of the graph: first all
// products, then all averages.
func plain(t *testing.T, graph []byte, m *onnx.Model, all []replaced) (both []byte, names []string) {
	t.Helper()
	x := onnx.Extension{Inputs: m.Inputs}
	for _, r := range all {
		names = append(names, r.Output)
	}
	for _, r := range all {
		h, w := r.Window[0]/2, r.Window[1]/2
		x.Nodes = append(x.Nodes, onnx.Node{
			Op:      "AveragePool",
			Inputs:  []string{r.Input},
			Outputs: []string{r.Output + " plain"},
			Attributes: map[string]any{
				"kernel_shape":      r.Window,
				"pads":              []int{h, w, h, w},
				"count_include_pad": 1,
			},
		})
		names = append(names, r.Output+" plain")
	}
	for _, name := range names {
		x.Outputs = append(x.Outputs, onnx.Tensor{Name: name, Type: "float32", Shape: []int64{-1, -1, -1, -1}})
	}
	both, err := onnx.Extend(graph, x)
	if err != nil {
		t.Fatal(err)
	}
	return both, names
}

// TestBandMatrixPoolsMatchAveragePool holds every model whose wide averages are computed as products
// against ONNX Runtime's own AveragePool, of a batch of two images that differ.
func TestBandMatrixPoolsMatchAveragePool(t *testing.T) {
	newRuntime(t, Config{})
	repo, err := models.Open(models.Shipped())
	if err != nil {
		t.Fatal(err)
	}
	held := 0
	for _, e := range repo.List() {
		graph, err := e.Model.VariantGraph("")
		if err != nil {
			t.Fatal(err)
		}
		m, err := onnx.Read(graph)
		if err != nil {
			t.Fatal(err)
		}
		text := m.Metadata["averages_as_products"]
		if text == "" {
			continue
		}
		var all []replaced
		if err := json.Unmarshal([]byte(text), &all); err != nil {
			t.Fatal(err)
		}
		both, names := plain(t, graph, m, all)
		outs := runOnce(t, both, m.Inputs[0], names)
		for i, r := range all {
			held++
			if mismatched := furthest(outs[i], outs[i+len(all)]); !(mismatched <= 1e-6) {
				t.Errorf("%s: the product %s is off its average of %v px by %g", e.Name, r.Output, r.Window, mismatched)
			}
		}
	}
	if held == 0 {
		t.Error("no model that ships has an average that is a product: this test holds nothing")
	}
}

// runOnce runs a graph on two images: waves, and the same below a black border.
func runOnce(t *testing.T, graph []byte, input onnx.Tensor, names []string) (outs [][]float32) {
	t.Helper()
	shape := append([]int64{2}, input.Shape[1:]...)
	pixels := make([]float32, yalue.NewShape(shape...).FlattenedSize())
	for i := range pixels {
		pixels[i] = float32(0.5 + 0.3*math.Sin(float64(i)/7) + 0.2*math.Cos(float64(i)/5001))
	}
	clear(pixels[len(pixels)/2 : len(pixels)*5/8])
	in, err := yalue.NewTensor(yalue.NewShape(shape...), pixels)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = in.Destroy() }()
	s, err := yalue.NewDynamicAdvancedSessionWithONNXData(graph, []string{input.Name}, names, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Destroy() }()
	values := make([]yalue.Value, len(names))
	if err := s.Run([]yalue.Value{in}, values); err != nil {
		t.Fatal(err)
	}
	for _, v := range values {
		outs = append(outs, append([]float32(nil), v.(*yalue.Tensor[float32]).GetData()...))
		_ = v.Destroy()
	}
	return outs
}
