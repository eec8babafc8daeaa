package onnx

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/assay-vision/assay/inspection"
)

func TestExtendAddsToAGraph(t *testing.T) {
	file := append(
		body(7, value(11, "x", 1, num(1, 3)), value(12, "y", 1, num(1, 3)),
			body(5, text(8, "w"), body(9, make([]byte, 4))), nodeOf("Add", "", "x", "y")),
		opset...)
	out, err := Extend(file, Extension{
		Inputs:  []Tensor{{Name: "x", Type: "float32", Shape: []int64{-1, 5}}},
		Outputs: []Tensor{{Name: "z", Type: "float32", Shape: []int64{}}},
		Nodes: []Node{{
			Op:      "ReduceMax",
			Inputs:  []string{"y", "more"},
			Outputs: []string{"z"},
			Attributes: map[string]any{
				"axes":     []int{1, -1},
				"keepdims": 0,
				"alpha":    float32(0.5),
				"mode":     "linear",
			},
		}},
		Weights: []Weight{
			{Name: "more", Shape: []int{2}, Floats: []float32{1, 2}},
			{Name: "shape", Shape: []int{1}, Ints: []int64{-1}},
		},
		Metadata: map[string]string{"made": "here"},
	})
	if err != nil {
		t.Fatal(err)
	}
	got, err := Read(out)
	if err != nil {
		t.Fatal(err)
	}
	want := &Model{
		Opsets:      map[string]int64{"": 17},
		Metadata:    map[string]string{"made": "here"},
		Inputs:      []Tensor{{Name: "x", Type: "float32", Shape: []int64{-1, 5}}},
		Outputs:     []Tensor{{Name: "z", Type: "float32", Shape: []int64{}}},
		Weights:     3,
		WeightBytes: 4 + 8 + 8,
		Operators:   []Operator{{Name: "Add"}, {Name: "ReduceMax"}},
	}
	if got.ProducerOp("z") != "ReduceMax" || got.ProducerOp("y") != "Add" {
		t.Errorf("z is made by %q and y by %q, want ReduceMax and Add", got.ProducerOp("z"), got.ProducerOp("y"))
	}
	got.nodes = nil
	got.constants = nil
	got.nestedConstants = nil
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(Model{})); diff != "" {
		t.Errorf("the file says (-want +got):\n%s", diff)
	}
}

func TestExtendErrors(t *testing.T) {
	whole := append(body(7, nodeOf("Add", "", "x", "y")), opset...)
	for name, c := range map[string]struct {
		file []byte
		x    Extension
	}{
		"no graph":     {opset, Extension{}},
		"damaged file": {whole[:len(whole)-1], Extension{}},
		"attribute":    {whole, Extension{Nodes: []Node{{Op: "Add", Attributes: map[string]any{"a": 1.5}}}}},
		"type":         {whole, Extension{Outputs: []Tensor{{Name: "y", Type: "float31"}}}},
	} {
		if _, err := Extend(c.file, c.x); !errors.Is(err, inspection.ErrInvalid) {
			t.Errorf("%s: %v, want ErrInvalid", name, err)
		}
	}
}
