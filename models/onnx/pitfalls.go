package onnx

import (
	"slices"
	"strings"
)

// This file recognises the forms of a graph that some runtimes compute wrongly.

// Antialiases reports whether the main graph has a Resize with antialiasing.
func (m *Model) Antialiases() bool {
	for _, n := range m.nodes {
		if n.op == "Resize" && firstOr(n.numbers["antialias"], 0) != 0 {
			return true
		}
	}
	return false
}

// HasInt8CeilPool reports whether the main graph has an 8-bit AveragePool with both ceil_mode and count_include_pad.
// ONNX Runtime computes too small an average where such a window overhangs the input; see
// test/upstream/onnxruntime-int8-average-pool.sh.
func (m *Model) HasInt8CeilPool() bool {
	for _, n := range m.nodes {
		if firstOr(n.numbers["ceil_mode"], 0) == 0 || firstOr(n.numbers["count_include_pad"], 0) == 0 {
			continue
		}
		if n.op == qLinearAveragePool || n.op == "AveragePool" && m.nodes[n.input(0)].dequantizes() {
			return true
		}
	}
	return false
}

const qLinearAveragePool = "com.microsoft.QLinearAveragePool"

// dequantizes reports whether n turns 8-bit integers into floats. n may be nil.
func (n *node) dequantizes() bool {
	return n != nil && strings.TrimPrefix(n.op, "com.microsoft.") == "DequantizeLinear"
}

// HasPaddedInt8Pool reports whether the main graph has an AveragePool that pads a tensor of 8-bit integers.
func (m *Model) HasPaddedInt8Pool() bool {
	visited := map[*node]bool{}
	for _, n := range m.nodes {
		isPadded := n.padsAutomatically ||
			slices.ContainsFunc(n.numbers["pads"], func(px float64) bool { return px != 0 })
		if isPadded && (n.op == qLinearAveragePool || n.op == "AveragePool" && m.hasInt8Input(n, visited)) {
			return true
		}
	}
	return false
}

// keepsInt8 lists the operators that only select or move values. A runtime may run them on 8-bit integers, and
// dequantize later than the graph says.
var keepsInt8 = []string{
	"Identity", "Relu", "Clip", "MaxPool", "Reshape", "Transpose", "Squeeze", "Unsqueeze", "Concat", "Split", "Slice",
	"Pad", "Resize", "DepthToSpace",
}

// hasInt8Input reports whether an input of n is dequantized, directly or through the operators in keepsInt8. `visited`
// contains the nodes that are known not to lead to such an input.
func (m *Model) hasInt8Input(n *node, visited map[*node]bool) bool {
	for pending := slices.Clone(n.inputs); len(pending) > 0; pending = pending[1:] {
		switch source := m.nodes[pending[0]]; {
		case source.dequantizes():
			return true
		case source != nil && !visited[source] && slices.Contains(keepsInt8, source.op):
			visited[source] = true
			pending = append(pending, source.inputs...)
		}
	}
	return false
}

// MaySuppressAtZeroOverlap reports whether any graph of the file has a NonMaxSuppression whose iou_threshold is 0, which
// is also that input's default. A threshold that is not a constant counts too, because it may be 0.
func (m *Model) MaySuppressAtZeroOverlap() bool {
	const thresholdInput = 3
	folder := newConstantFolder(m)
	return slices.ContainsFunc(m.suppressions, func(n *node) bool {
		name := n.input(thresholdInput)
		values := slices.Concat(folder.value(name), m.nestedConstants[name])
		return len(values) == 0 || !(slices.Min(values) > 0)
	})
}
