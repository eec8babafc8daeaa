package onnx

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
)

// maxConstant is the size, in elements, of the largest tensor or attribute whose values the parser keeps. This is
// enough for shapes, scales and conditions, but excludes weights.
const maxConstant = 16

// node is an operator of the main graph, with the attributes that static analysis needs.
type node struct {
	op      string // the operator type, in the format of Operator.String
	inputs  []string
	outputs []string
	numbers map[string][]float64 // small numeric attributes, by name
	mode    string               // the "mode" attribute
	// padsAutomatically is true if the attribute auto_pad is SAME_UPPER or SAME_LOWER.
	padsAutomatically bool
}

// input returns the name of the node's input i, or "" if that input is omitted.
func (n *node) input(i int) string {
	if i >= len(n.inputs) {
		return ""
	}
	return n.inputs[i]
}

// keptAttributes lists the attributes, other than "mode" and "auto_pad", that this package uses.
var keptAttributes = []string{
	"value", "value_float", "value_floats", "value_int", "value_ints",
	"axes", "perm", "starts", "ends", "start", "end", "to", "antialias", "keep_aspect_ratio_policy",
	"ceil_mode", "count_include_pad", "pads",
}

// readAttribute parses an AttributeProto, and stores the value in n if this package uses the attribute.
func (n *node) readAttribute(b []byte) error {
	var name, text []byte
	var values []float64
	err := forEachField(b, func(f field) error {
		switch f.number {
		case attributeNameField:
			name = f.body
		case attributeStringField:
			text = f.body
		case attributeFloatField, attributeFloatsField:
			values = appendFloats(values, f)
		case attributeIntField, attributeIntsField:
			values = appendVarints(values, f)
		case attributeTensorField:
			values = smallTensor(f.body)
		}
		return nil
	})
	switch key := string(name[:min(len(name), 32)]); {
	case key == "mode":
		n.mode = string(text[:min(len(text), 32)])
	case key == "auto_pad":
		n.padsAutomatically = bytes.HasPrefix(text, []byte("SAME"))
	case !slices.Contains(keptAttributes, key) || len(values) > maxConstant || string(text) == "stretch":
	case n.numbers == nil:
		n.numbers = map[string][]float64{key: values}
	default:
		n.numbers[key] = values
	}
	return err
}

// smallTensor decodes the values of a TensorProto. It returns nil for a tensor with more than maxConstant elements, or
// with an unsupported element type. Only the types that occur in shapes, scales and conditions are supported.
func smallTensor(b []byte) []float64 {
	var kind string
	var raw []byte
	var values []float64
	err := forEachField(b, func(f field) error {
		switch f.number {
		case tensorDataTypeField:
			kind = elementType(f.value)
		case tensorRawDataField:
			raw = f.body
		case tensorFloatDataField:
			values = appendFloats(values, f)
		case tensorInt32DataField, tensorInt64DataField:
			values = appendVarints(values, f)
		}
		return nil
	})
	size := map[string]int{
		"bool":    1,
		"float16": 2,
		"float32": 4,
		"int32":   4,
		"float64": 8,
		"int64":   8,
	}[kind]
	if err != nil || size == 0 || len(raw)%size != 0 || len(values)+len(raw)/size > maxConstant {
		return nil
	}
	// Convert the integers read above to floats. Outside raw_data, ONNX stores each float16 as an integer bit pattern.
	if kind == "float16" {
		for i, v := range values {
			values[i] = decodeFloat16(uint16(int64(v) & math.MaxUint16))
		}
	}
	for v := range slices.Chunk(raw, size) {
		values = append(values, rawValue(kind, v))
	}
	return values
}

// rawValue decodes one little-endian element.
func rawValue(kind string, b []byte) float64 {
	switch kind {
	case "float16":
		return decodeFloat16(binary.LittleEndian.Uint16(b))
	case "float32":
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(b)))
	case "float64":
		return math.Float64frombits(binary.LittleEndian.Uint64(b))
	case "int32":
		return float64(int32(binary.LittleEndian.Uint32(b)))
	case "int64":
		return float64(int64(binary.LittleEndian.Uint64(b)))
	}
	return float64(b[0])
}

// decodeFloat16 decodes an IEEE 754 binary16: a sign, 5 bits of exponent and 10 of fraction.
func decodeFloat16(bits uint16) float64 {
	exponent := int(bits >> 10 & 0x1f)
	fraction := float64(bits & 0x3ff)
	v := math.Ldexp(1024+fraction, exponent-25)
	switch {
	case exponent == 0:
		v = math.Ldexp(fraction, -24)
	case exponent == 0x1f && fraction == 0:
		v = math.Inf(1)
	case exponent == 0x1f:
		v = math.NaN()
	}
	if bits>>15 == 1 {
		return -v
	}
	return v
}

// appendFloats appends the numbers in a packed or unpacked protobuf float field. It stops once the slice is longer than
// maxConstant.
func appendFloats(values []float64, f field) []float64 {
	b := f.body
	if !f.isBody {
		b = f.raw[max(len(f.raw)-4, 0):]
	}
	for ; len(b) >= 4 && len(values) <= maxConstant; b = b[4:] {
		values = append(values, rawValue("float32", b))
	}
	return values
}

// appendVarints appends the numbers in a packed or unpacked protobuf integer field. It stops once the slice is longer
// than maxConstant.
func appendVarints(values []float64, f field) []float64 {
	if !f.isBody && len(values) <= maxConstant {
		return append(values, float64(int64(f.value)))
	}
	for b := f.body; len(values) <= maxConstant; {
		v, n := binary.Uvarint(b)
		if n <= 0 {
			break
		}
		values = append(values, float64(int64(v)))
		b = b[n:]
	}
	return values
}
