package onnx

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// ByteInput is an input of bytes, from which the graph computes one of its float32 inputs.
type ByteInput struct {
	Name  string
	Shape []int64 // Shape has -1 for a dynamic axis.
	// Replaces is the name of the float32 input.
	Replaces string
	// Permutation reorders the axes as Transpose does. It is nil if the two inputs have the same layout.
	Permutation []int
	// Each byte v becomes Scale*v + Offset, after the permutation. Both are broadcast, and neither needs a Name.
	Scale, Offset Weight
}

// TakeBytes returns a copy of the file that takes `in` in place of a float32 input. It adds a Cast, and those of
// Transpose, Mul and Add that change anything. Read must have validated the file.
func TakeBytes(file []byte, in ByteInput) ([]byte, error) {
	conversion, err := in.encodeConversion()
	if err != nil {
		return nil, err
	}
	isReplaced := false
	edited, err := editGraph(file, func(f field) (fields []byte, err error) {
		fields = f.raw
		if f.number == graphInputField && stringField(f.body, valueInfoNameField) == in.Replaces {
			isReplaced = true
			fields, err = Extension{Inputs: []Tensor{{Name: in.Name, Type: "uint8", Shape: in.Shape}}}.encode()
		}
		// The new nodes come first, because ONNX requires that a node follows those whose outputs it reads.
		if conversion != nil {
			fields = slices.Concat(conversion, fields)
			conversion = nil
		}
		return fields, err
	})
	if err == nil && !isReplaced {
		return nil, fmt.Errorf("%w: the graph has no input %q", inspection.ErrInvalid, in.Replaces)
	}
	return edited, err
}

// encodeConversion returns the GraphProto fields of the nodes that turn the bytes into floats.
func (in ByteInput) encodeConversion() ([]byte, error) {
	var constants []byte
	var nodes []Node
	last := in.Name
	add := func(op string, attributes map[string]any, operands ...string) {
		inputs := append([]string{last}, operands...)
		last = in.Name + "/" + op
		nodes = append(nodes, Node{Op: op, Inputs: inputs, Outputs: []string{last}, Attributes: attributes})
	}
	apply := func(op string, operand Weight, neutral float32) {
		if slices.ContainsFunc(operand.Floats, func(v float32) bool { return v != neutral }) {
			operand.Name = in.Name + "/" + op + "/operand"
			constants = appendConstantNode(constants, operand)
			add(op, nil, operand.Name)
		}
	}
	add("Cast", map[string]any{"to": dataTypeFloat})
	if in.Permutation != nil {
		add("Transpose", map[string]any{"perm": in.Permutation})
	}
	apply("Mul", in.Scale, 1)
	apply("Add", in.Offset, 0)
	nodes[len(nodes)-1].Outputs = []string{in.Replaces}
	encoded, err := Extension{Nodes: nodes}.encode()
	return append(constants, encoded...), err
}

// appendConstantNode appends a Constant node to the encoded fields of a graph. An initialiser would not do for a file
// of IR version 3, in which each initialiser must also be an input.
func appendConstantNode(graph []byte, w Weight) []byte {
	value := appendString(nil, attributeNameField, "value")
	value = appendString(value, attributeTensorField, stringField(w.append(nil), graphInitializerField))
	value = appendVarint(value, attributeTypeField, attributeTypeTensor)
	n := appendString(nil, nodeOutputField, w.Name)
	n = appendString(n, nodeOpTypeField, "Constant")
	return appendBytes(graph, graphNodeField, appendBytes(n, nodeAttributeField, value))
}
