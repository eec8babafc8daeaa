package onnx

import (
	"bytes"
	"slices"
)

// HasSevenBitWeights reports whether all int8 weights of a graph are small enough for kernels that add pairs of products
// in 16 bits. Unlike Int8CannotSaturate, it looks only at the values, for a runtime that fuses DequantizeLinear with
// the next operator. It is true for a graph without quantised weights, and false for weights of uint8, whose range
// depends on their zero point. Read must have validated the file.
func HasSevenBitWeights(file []byte, m *Model) bool {
	if len(m.Functions) > 0 && (m.Uses("DequantizeLinear") || m.Uses("QuantizeLinear")) {
		return false
	}
	fields := graphFields(file)
	constants := map[string][]byte{}
	for _, f := range fields {
		if name, tensor := constantOf(f); name != "" {
			constants[name] = tensor
		}
	}
	return !slices.ContainsFunc(fields, func(f field) bool {
		if f.number != graphNodeField {
			return false
		}
		op := stringField(f.body, nodeOpTypeField)
		inputs := stringFields(f.body, nodeInputField)
		at, takesWeights := int8Weights[op]
		switch {
		case op == "QuantizeLinear" && len(inputs) > 0: // The graph rounds float weights itself, to all 8 bits.
			return constants[inputs[0]] != nil
		case op == "ConvInteger":
			return true
		case op == "If" || op == "Loop" || op == "Scan":
			return mayQuantize(f.body)
		}
		return takesWeights && at[0] < len(inputs) && exceedsSevenBits(constants[inputs[at[0]]])
	})
}

// mayQuantize reports whether the name of an 8-bit operator occurs anywhere in an encoded node with its subgraphs.
func mayQuantize(node []byte) bool {
	for op := range int8Weights {
		if bytes.Contains(node, []byte(op)) {
			return true
		}
	}
	return bytes.Contains(node, []byte("ConvInteger"))
}

// exceedsSevenBits reports whether an encoded TensorProto may have 8-bit values beyond maxExactWeight.
func exceedsSevenBits(tensor []byte) bool {
	var kind string
	_ = forEachField(tensor, func(f field) error { // cannot fail, because Read has validated the file
		if f.number == tensorDataTypeField {
			kind = elementType(f.value)
		}
		return nil
	})
	return kind == "uint8" || kind == "int8" && !fitsSevenBits(tensor)
}

// fitsSevenBits reports whether an encoded TensorProto of int8 has raw values, none of which exceeds maxExactWeight.
func fitsSevenBits(tensor []byte) bool {
	values := []byte(stringField(tensor, tensorRawDataField))
	return len(values) > 0 && !slices.ContainsFunc(values, func(b byte) bool {
		return int8(b) > maxExactWeight || int8(b) < -maxExactWeight
	})
}
