package onnx_test

import (
	"testing"

	"github.com/assay-vision/assay/models/onnx"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

func TestHasSevenBitWeights(t *testing.T) {
	dequantised := func(largest int8) func(*onnxtest.Graph) string {
		return func(g *onnxtest.Graph) string {
			g.Weights = append(g.Weights, onnx.Weight{Name: "w", Shape: []int{2}, Int8s: []int8{1, largest}})
			return g.Op("DequantizeLinear", nil, "w", g.Floats(1))
		}
	}
	for name, c := range map[string]struct {
		weights func(*onnxtest.Graph) string
		want    bool
	}{
		"floats":                {func(g *onnxtest.Graph) string { return g.Floats(1, 200) }, true},
		"7 bits":                {dequantised(-64), true},
		"8 bits":                {dequantised(65), false},
		"rounded while it runs": {func(g *onnxtest.Graph) string { return g.Quantise(g.Floats(1, 2), 0.1) }, false},
	} {
		var g onnxtest.Graph
		x := g.Quantise(g.Input("x", "float32", 1, 2), 0.1)
		g.Output("y", g.Op("MatMul", nil, x, c.weights(&g)))
		if got := onnx.HasSevenBitWeights(g.File(t), g.Read(t)); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
