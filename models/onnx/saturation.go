package onnx

import (
	"slices"
)

// maxExactWeight is the largest int8 weight that cannot overflow a 16-bit kernel. Such a kernel adds two products of a
// weight and a uint8, and 2*64*255 still fits in an int16.
const maxExactWeight = 64

// Int8CannotSaturate reports whether a graph is safe from overflow in the fast int8 kernels for CPUs without VNNI
// instructions. Those kernels add pairs of products in 16 bits, so the weights must fit in 7 bits. Depthwise
// convolutions are exempt, because they widen their operands first.
//
// Only QLinearConv and MatMulInteger with constant weights are analysed. The result is false if the graph uses int8 in
// any other way, or does not use int8. Read must have validated the file.
func Int8CannotSaturate(file []byte, m *Model) bool {
	if len(m.Functions) > 0 || slices.ContainsFunc([]string{"If", "Loop", "Scan"}, m.Uses) {
		return false
	}
	constants := unsharer{tensors: map[string][]byte{}}
	fields := graphFields(file)
	for _, f := range fields {
		if _, err := constants.collect(f); err != nil {
			return false
		}
	}
	return len(constants.tensors) > 0 && !slices.ContainsFunc(fields, func(f field) bool {
		return f.number == graphNodeField && !isExactNode(f.body, constants.tensors)
	})
}

// isExactNode reports whether the encoded NodeProto n is safe from int8 saturation. int8s contains the graph's int8
// constants.
func isExactNode(n []byte, int8s map[string][]byte) bool {
	op := stringField(n, nodeOpTypeField)
	inputs := stringFields(n, nodeInputField)
	at, quantised := int8Weights[op]
	if op != "QLinearConv" && op != "MatMulInteger" {
		takesInt8 := slices.ContainsFunc(inputs, func(name string) bool {
			return int8s[name] != nil
		})
		return !takesInt8 && (!quantised || op == "DequantizeLinear")
	}
	if at[0] >= len(inputs) || int8s[inputs[at[0]]] == nil {
		return false
	}
	weights := int8s[inputs[at[0]]]
	if op == "QLinearConv" && isDepthwise(n, weights) {
		return true
	}
	return fitsSevenBits(weights)
}

// isDepthwise reports whether a convolution filters each channel separately. Such a convolution has several groups,
// each with one input channel and one output channel.
func isDepthwise(n, weights []byte) bool {
	var dims, group []float64
	_ = forEachField(weights, func(f field) error { // cannot fail, because Read has validated the file
		if f.number == tensorDimsField {
			dims = appendVarints(dims, f)
		}
		return nil
	})
	for _, attribute := range stringFields(n, nodeAttributeField) {
		if stringField([]byte(attribute), attributeNameField) != "group" {
			continue
		}
		_ = forEachField([]byte(attribute), func(f field) error {
			if f.number == attributeIntField {
				group = appendVarints(group, f)
			}
			return nil
		})
	}
	return len(dims) > 2 && len(group) == 1 && group[0] > 1 && dims[0] == group[0] && dims[1] == 1
}
