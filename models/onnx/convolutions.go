package onnx

import (
	"math"
	"slices"
)

// Convolution is a Conv node of the main graph.
type Convolution struct {
	// Input and Output are the names of its tensors.
	Input, Output string
	// Weights has the name under which the node reads them, and the output channels as its first axis. Floats is nil
	// unless the weights are float32 constants.
	Weights Weight
	// Following is the largest number of convolutions on a path from this node to an output. It is 0 for a last layer.
	Following int
	// Shortcuts lists the outputs of the later Add nodes that also read Input, if Input comes from a Relu. Those are the
	// skip connections of a residual network.
	Shortcuts []string
}

// Convolutions returns the learned convolutions of the main graph, in the file's order. It finds weights in
// initialisers and in Constant nodes, also behind the Identity nodes with which PyTorch shares equal weights.
//
// A convolution that reads a Softmax and has one output channel is left out, and is not counted in Following either.
// That is how Ultralytics computes the mean of a box side's distribution. Read must have validated the file.
func Convolutions(file []byte, m *Model) (all []Convolution) {
	tensors := map[string][]byte{}
	readers := map[string][]*node{}
	var nodes []*node
	for _, f := range graphFields(file) {
		if name, tensor := constantOf(f); tensor != nil {
			tensors[name] = tensor
		} else if f.number == graphNodeField {
			if n := m.nodes[stringField(f.body, nodeOutputField)]; n != nil {
				nodes = append(nodes, n)
			}
		}
	}
	learned := map[*node]Weight{}
	for _, n := range nodes {
		for _, name := range n.inputs {
			readers[name] = append(readers[name], n)
		}
		if n.op != "Conv" || len(n.inputs) < 2 {
			continue
		}
		w := floatTensor(tensors[m.before(n.input(1), "Identity")])
		w.Name = n.input(1)
		source := m.nodes[m.before(n.input(0), "Transpose", "Reshape")]
		if isMean := source != nil && source.op == "Softmax" && len(w.Shape) > 0 && w.Shape[0] == 1; !isMean {
			learned[n] = w
		}
	}
	depths := depthCounter{readers: readers, learned: learned, known: map[*node]int{}}
	for _, n := range slices.Backward(nodes) { // In this order, the recursion is shallow for a sorted graph.
		depths.following(n)
	}
	for _, n := range nodes {
		if w, ok := learned[n]; ok {
			c := Convolution{Input: n.input(0), Output: n.outputs[0], Weights: w, Following: depths.following(n)}
			c.Shortcuts = m.shortcuts(c.Input, readers[c.Input][slices.Index(readers[c.Input], n):])
			all = append(all, c)
		}
	}
	return all
}

func (m *Model) shortcuts(tensor string, readers []*node) (outputs []string) {
	for _, n := range readers {
		if source := m.nodes[tensor]; n.op == "Add" && source != nil && source.op == "Relu" {
			outputs = append(outputs, n.outputs[0])
		}
	}
	return outputs
}

// before follows a tensor back through the given operators, and returns the tensor that enters the first of them.
func (m *Model) before(tensor string, ops ...string) string {
	const longestChain = 16 // A damaged graph may have a cycle.
	for range longestChain {
		n := m.nodes[tensor]
		if n == nil || !slices.Contains(ops, n.op) {
			break
		}
		tensor = n.input(0)
	}
	return tensor
}

// depthCounter computes Convolution.Following for any node, as a longest path with memoisation.
type depthCounter struct {
	readers map[string][]*node
	learned map[*node]Weight
	known   map[*node]int
}

func (d depthCounter) following(n *node) int {
	depth, ok := d.known[n]
	if ok {
		return depth
	}
	d.known[n] = 0 // This ends the recursion in a cycle.
	for _, name := range n.outputs {
		for _, next := range d.readers[name] {
			if _, isLearned := d.learned[next]; isLearned {
				depth = max(depth, 1+d.following(next))
			} else if name != "" && next.op != "Shape" { // No value passes through a Shape node.
				depth = max(depth, d.following(next))
			}
		}
	}
	d.known[n] = depth
	return depth
}

// constantOf returns the encoded tensor of a graph's field that is an initialiser or a Constant node, and otherwise nil.
func constantOf(f field) (name string, tensor []byte) {
	switch {
	case f.number == graphInitializerField:
		return stringField(f.body, tensorNameField), f.body
	case f.number == graphNodeField && stringField(f.body, nodeOpTypeField) == "Constant":
		value := stringField([]byte(stringField(f.body, nodeAttributeField)), attributeTensorField)
		return stringField(f.body, nodeOutputField), []byte(value)
	}
	return "", nil
}

// floatTensor decodes a TensorProto of float32, whose axes and values may be packed or not. It returns the zero Weight
// for any other tensor.
func floatTensor(b []byte) Weight {
	var t rawTensor
	var axes []float64
	_ = forEachField(b, func(f field) error { // cannot fail, because Read has validated the message
		switch {
		case f.number == tensorDimsField:
			axes = appendVarints(axes, f)
		case f.number == tensorDataTypeField:
			t.isFloat = f.value == dataTypeFloat
		case f.number == tensorRawDataField, f.number == tensorFloatDataField && f.isBody:
			t.data = append(t.data, f.body...)
		case f.number == tensorFloatDataField:
			t.data = append(t.data, f.raw[max(len(f.raw)-4, 0):]...)
		}
		return nil
	})
	for _, n := range axes {
		t.shape = append(t.shape, int(min(n, math.MaxInt32)))
	}
	w, _ := t.decode()
	return w
}
