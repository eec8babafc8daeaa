package onnx_test

import (
	"fmt"
	"log"

	"github.com/assay-vision/assay/models/onnx"
)

// Extend writes an ONNX file, and Read describes one, both without ONNX Runtime.
func Example() {
	file, err := onnx.Extend(onnx.Empty("classifier"), onnx.Extension{
		Inputs:  []onnx.Tensor{{Name: "features", Type: "float32", Shape: []int64{-1, 2}}},
		Outputs: []onnx.Tensor{{Name: "scores", Type: "float32", Shape: []int64{-1, 3}}},
		Weights: []onnx.Weight{{Name: "w", Shape: []int{2, 3}, Floats: []float32{1, 0, -1, 0, 1, -1}}},
		Nodes: []onnx.Node{
			{Op: "MatMul", Inputs: []string{"features", "w"}, Outputs: []string{"logits"}},
			{Op: "Softmax", Inputs: []string{"logits"}, Outputs: []string{"scores"}},
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	model, err := onnx.Read(file)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("inputs:", model.Inputs)
	fmt.Println("operators:", model.Operators)
	fmt.Println("scores come from", model.ProducerOp("scores"))
	// Output:
	// inputs: [{features float32 [-1 2]}]
	// operators: [MatMul Softmax]
	// scores come from Softmax
}
