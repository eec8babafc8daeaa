package onnx

import (
	"fmt"
	"slices"
)

// Structure describes what decides a graph's speed. Two graphs have the same structure if they differ only in their
// metadata, in the values of their weights or, for taught models, in the size of their memory banks. The error wraps
// inspection.ErrInvalid.
func Structure(file []byte) ([]byte, error) {
	m, err := Read(file)
	if err != nil {
		return nil, err
	}
	text := fmt.Append(nil, m.Opsets, m.Inputs, m.Outputs)
	if b, isTaught := m.Backbone(); isTaught {
		// An int8 graph searches its memory bank in blocks, which Max joins. A larger bank thus adds nodes and shifts
		// the names of tensors, so only the backbone and the kinds of operator are compared.
		tensors := slices.Concat(b.Inputs, b.Outputs, b.Bypass)
		if b.Second != nil {
			tensors = slices.Concat(tensors, b.Second.Inputs, b.Second.Outputs)
		}
		for _, t := range tensors {
			text = fmt.Append(text, t.Shape)
		}
		from, to := BackboneWeights(file)
		isMax := func(o Operator) bool { return o.Name == "Max" }
		return fmt.Append(text, b.Weights, to-from, slices.DeleteFunc(m.Operators, isMax)), nil
	}
	for _, f := range graphFields(file) {
		switch f.number {
		case graphNodeField:
			text = append(text, withoutWeights(f.body, nodeAttributeField, attributeTensorField)...)
		case graphInitializerField:
			text = append(text, withoutWeights(f.body)...)
		}
	}
	for _, function := range stringFields(file, modelFunctionsField) {
		text = append(text, function...)
	}
	return text, nil
}

// withoutWeights returns a validated message without the values of the tensors that the path of field numbers leads to.
// Tensors of int64 keep their values, because those are shapes and counts.
func withoutWeights(message []byte, path ...uint64) (out []byte) {
	isInt64 := false
	_ = forEachField(message, func(f field) error { // cannot fail, because Read has validated the message
		switch {
		case len(path) > 0 && f.number == path[0]:
			out = appendBytes(out, f.number, withoutWeights(f.body, path[1:]...))
		case len(path) > 0, f.number == tensorDimsField, f.number == tensorNameField:
			out = append(out, f.raw...)
		case f.number == tensorDataTypeField:
			out = append(out, f.raw...)
			isInt64 = f.value == dataTypeInt64
		}
		return nil
	})
	if isInt64 {
		return message
	}
	return out
}
