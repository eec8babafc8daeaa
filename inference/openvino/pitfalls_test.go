package openvino

import (
	"testing"

	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

func TestOpenVINOGetsNoAntialiasedResize(t *testing.T) {
	for _, antialias := range []int{0, 1} {
		var g onnxtest.Graph
		image := g.Input("x", "float32", 1, 1, 8, 8)
		g.Output("y", g.Op("Resize", onnxtest.Attributes{"antialias": antialias}, image, "", g.Floats(1, 1, 0.5, 0.5)))
		if err := checkOperators(models.InfoOf(g.Read(t))); (err != nil) != (antialias == 1) {
			t.Errorf("antialias=%d: got %v", antialias, err)
		}
	}
}

func TestOpenVINOGetsNoPaddedInt8Pool(t *testing.T) {
	padded := onnxtest.Attributes{"kernel_shape": []int{3, 3}, "pads": []int{0, 0, 1, 1}}
	for name, c := range map[string]struct {
		attributes onnxtest.Attributes
		isInt8     bool
		before     string // the operator between the quantisation and the pool
		isRefused  bool
	}{
		"padded":        {padded, true, "Identity", true},
		"auto_pad":      {onnxtest.Attributes{"auto_pad": "SAME_UPPER"}, true, "Identity", true},
		"after a Relu":  {padded, true, "Relu", true},
		"after floats":  {padded, true, "Sigmoid", false},
		"not quantised": {padded, false, "Identity", false},
		"not padded":    {onnxtest.Attributes{"pads": []int{0, 0, 0, 0}, "auto_pad": "NOTSET"}, true, "Identity", false},
	} {
		var g onnxtest.Graph
		tensor := g.Input("x", "float32", 1, 1, 8, 8)
		if c.isInt8 {
			tensor = g.Quantise(tensor, 0.1)
		}
		g.Output("y", g.Op("AveragePool", c.attributes, g.Op(c.before, nil, tensor)))
		if err := checkOperators(models.InfoOf(g.Read(t))); (err != nil) != c.isRefused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestOpenVINOGetsNoSuppressionAtZeroOverlap(t *testing.T) {
	for name, c := range map[string]struct {
		threshold func(*onnxtest.Graph) string
		isRefused bool
	}{
		"0":        {func(g *onnxtest.Graph) string { return g.Floats(0) }, true},
		"left out": {func(*onnxtest.Graph) string { return "" }, true},
		"unknown":  {func(g *onnxtest.Graph) string { return g.Max("scores", 0) }, true},
		"0.01":     {func(g *onnxtest.Graph) string { return g.Floats(0.01) }, false},
		"reshaped": {func(g *onnxtest.Graph) string { return g.Op("Unsqueeze", nil, g.Floats(0.5)) }, false},
	} {
		var g onnxtest.Graph
		boxes, scores := g.Input("boxes", "float32", 1, 4, 4), g.Input("scores", "float32", 1, 1, 4)
		g.Output("kept", g.Op("NonMaxSuppression", nil, boxes, scores, g.Ints(100), c.threshold(&g)))
		if err := checkOperators(models.InfoOf(g.Read(t))); (err != nil) != c.isRefused {
			t.Errorf("threshold %s: got %v", name, err)
		}
	}
}
