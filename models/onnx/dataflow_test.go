package onnx_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/assay-vision/assay/models/onnx"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

func TestSizesDependOnDataOnlyIfAValueDecidesThem(t *testing.T) {
	for name, c := range map[string]struct {
		build func(g *onnxtest.Graph, x string) string
		want  bool
	}{
		"a size from a shape": {func(g *onnxtest.Graph, x string) string { return g.Resize(x, 4) }, false},
		"the best five":       {func(g *onnxtest.Graph, x string) string { return g.Op("TopK", nil, x, g.Ints(5)) }, false},
		"a list":              {func(g *onnxtest.Graph, x string) string { return g.Op("NonZero", nil, x) }, true},
		"a slice up to the peak": {func(g *onnxtest.Graph, x string) string {
			return g.Op("Slice", nil, x, g.Ints(0), g.Op("ArgMax", nil, g.Op("Relu", nil, x)))
		}, true},
	} {
		var g onnxtest.Graph
		g.Output("y", c.build(&g, g.Input("x", "float32", -1, 3, 8, 8)))
		if got := g.Read(t).SizesDependOnData(); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestNodesOnShapesAreToldFromNodesOnData(t *testing.T) {
	var g onnxtest.Graph
	x := g.Input("x", "float32", -1, 3)
	join := onnxtest.Attributes{"axis": 0}
	shape := g.Op("Concat", join, g.Op("Shape", nil, x), g.Ints(1))
	g.Output("y", g.Op("Concat", join, g.Op("Reshape", nil, x, shape)))
	named, nodes, err := onnx.NameNodes(g.File(t))
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []bool{true, true, false, false} {
		name := fmt.Sprint("assay/node", i)
		if got := nodes.Contains(name, g.Nodes[i].Op); got != want || !bytes.Contains(named, []byte(name)) {
			t.Errorf("node %d, a %s: got %v, want %v and a name in the file", i, g.Nodes[i].Op, got, want)
		}
	}
	if !nodes.Contains("fused", "Concat") || nodes.Contains("fused", "Conv") {
		t.Error("an unknown node is not judged by its operator")
	}
}
