// Package graphtest provides a tiny stand-in for the DINOv2 backbone, so that tests can train models of the grade
// "fine" without a download.
package graphtest

import (
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/models/onnx"
)

// Backbone returns the ONNX file of a tiny DINOv2 network. It has 24 features per patch, and random weights from a
// fixed seed.
func Backbone(t testing.TB) []byte {
	t.Helper()
	shapes := graph.DINOShapes(24, 5)
	weights := map[string]onnx.Weight{}
	random := rand.NewPCG(1, 2)
	for _, name := range slices.Sorted(maps.Keys(shapes)) {
		w := onnx.Weight{Shape: shapes[name]}
		fanIn := 1
		for _, n := range w.Shape[1:] {
			fanIn *= n
		}
		for range fanIn * w.Shape[0] {
			w.Floats = append(w.Floats, float32((float64(random.Uint64()%2001)/1000-1)*math.Sqrt(3/float64(fanIn))))
		}
		weights[name] = w
	}
	dino, err := graph.NewDINO(weights)
	if err != nil {
		t.Fatal(err)
	}
	file, err := dino.File()
	if err != nil {
		t.Fatal(err)
	}
	return file
}
