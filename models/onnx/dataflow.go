package onnx

import (
	"fmt"
	"slices"
)

// This file tells the tensors that depend on the values of a graph's inputs from those that follow from shapes and
// constants alone.

// dataTensors returns the names of the main graph's tensors whose values depend on the values of an input.
func (m *Model) dataTensors() map[string]bool {
	readers := map[string][]*node{}
	var pending []string
	for _, t := range m.Inputs {
		pending = append(pending, t.Name)
	}
	visited := map[*node]bool{}
	for name, n := range m.nodes {
		// A subgraph may read any tensor around it, without listing that tensor among its node's inputs.
		if n.op == "If" || n.op == "Loop" || n.op == "Scan" {
			pending = append(pending, name)
		}
		if !visited[n] && n.op != "Shape" && n.op != "Size" {
			visited[n] = true
			for _, input := range n.inputs {
				readers[input] = append(readers[input], n)
			}
		}
	}
	isData := map[string]bool{}
	for ; len(pending) > 0; pending = pending[1:] {
		if name := pending[0]; name != "" && !isData[name] {
			isData[name] = true
			for _, n := range readers[name] {
				pending = append(pending, n.outputs...)
			}
		}
	}
	return isData
}

// sizeInputs maps an operator to those of its inputs whose values decide the size of its output.
var sizeInputs = map[string][]int{
	"AffineGrid":      {1},
	"CenterCropPad":   {1},
	"Col2Im":          {1, 2},
	"ConstantOfShape": {0},
	"Expand":          {1},
	"MaxUnpool":       {2},
	"OneHot":          {1},
	"Pad":             {1},
	"Range":           {0, 1, 2},
	"Reshape":         {1},
	"Resize":          {1, 2, 3},
	"Slice":           {1, 2, 3, 4},
	"Split":           {1},
	"Tile":            {1},
	"TopK":            {1},
	"Upsample":        {1},
}

// SizesDependOnData reports whether a tensor's size may differ between two runs whose inputs have the same shapes, as
// the length of a list of detections does. A graph with control flow always counts as such a graph.
func (m *Model) SizesDependOnData() bool {
	always := []string{"NonMaxSuppression", "NonZero", "Compress", "Unique", "If", "Loop", "Scan"}
	if slices.ContainsFunc(always, m.Uses) {
		return true
	}
	isData := m.dataTensors()
	for _, n := range m.nodes {
		if slices.ContainsFunc(sizeInputs[n.op], func(i int) bool { return isData[n.input(i)] }) {
			return true
		}
	}
	return false
}

// ShapeNodes describes the nodes of a graph that compute only on shapes and constants.
type ShapeNodes struct {
	byName    map[string]bool // byName has an entry for each node of the main graph.
	operators map[string]bool
}

// Contains reports whether the node that a runtime calls by this name computes only on shapes and constants. A node
// that the main graph lacks, because it lies in a subgraph or the runtime has created it, is judged by its operator.
func (s ShapeNodes) Contains(name, operator string) bool {
	if onShapes, known := s.byName[name]; known {
		return onShapes
	}
	return s.operators[operator]
}

// NameNodes returns a copy of the file in which each node of the main graph has a name of its own, so that a runtime's
// report about a node can be traced. Names are optional in ONNX, and many exporters write none.
func NameNodes(file []byte) ([]byte, ShapeNodes, error) {
	m, err := Read(file)
	if err != nil {
		return nil, ShapeNodes{}, err
	}
	isData := m.dataTensors()
	nodes := ShapeNodes{byName: map[string]bool{}, operators: map[string]bool{}}
	named, err := editGraph(file, func(f field) ([]byte, error) {
		if f.number != graphNodeField {
			return f.raw, nil
		}
		name := stringField(f.body, nodeNameField)
		if _, isTaken := nodes.byName[name]; isTaken || name == "" {
			name = fmt.Sprintf("assay/node%d", len(nodes.byName))
		}
		onShapes := !slices.ContainsFunc(
			stringFields(f.body, nodeOutputField),
			func(t string) bool { return isData[t] },
		)
		nodes.byName[name] = onShapes
		if onShapes {
			nodes.operators[stringField(f.body, nodeOpTypeField)] = true
		}
		return appendBytes(nil, graphNodeField, withStringFields(f.body, nodeNameField, name)), nil
	})
	return named, nodes, err
}
