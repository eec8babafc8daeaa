package onnxtest_test

import (
	"fmt"

	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

// A test builds a graph operator by operator. Graph.File then gives its ONNX file.
func ExampleGraph() {
	var g onnxtest.Graph
	image := g.Input("image", "float32", -1, 3, 64, 64)
	means := g.Op("Flatten", nil, g.Op("GlobalAveragePool", nil, image))
	g.Output("scores", g.Op("Softmax", onnxtest.Attributes{"axis": 1}, means), -1, 3)
	for _, node := range g.Nodes {
		fmt.Println(node.Op, node.Inputs, node.Outputs)
	}
	// Output:
	// GlobalAveragePool [image] [t0]
	// Flatten [t0] [t1]
	// Softmax [t1] [t2]
	// Identity [t2] [scores]
}
