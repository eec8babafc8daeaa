package onnx

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// Extension is what Extend adds to a graph.
type Extension struct {
	// Inputs and Outputs replace the graph's existing inputs and outputs.
	Inputs, Outputs []Tensor
	Nodes           []Node // appended after the existing nodes, in execution order
	First           []Node // inserted before the existing nodes
	Weights         []Weight
	Metadata        map[string]string
}

// Node is a graph node that runs an operator.
type Node struct {
	Op string
	// Domain is empty for a standard ONNX operator. Extend imports version 1 of any other domain.
	Domain          string
	Inputs, Outputs []string
	// Attributes hold an int, a float32, a string or a []int.
	Attributes map[string]any
}

// Weight is a constant tensor, which ONNX calls an initialiser. Its values are in exactly one of Floats, Ints, Int8s
// and Uint8s, in row-major order.
type Weight struct {
	Name   string
	Shape  []int
	Floats []float32
	Ints   []int64
	Int8s  []int8
	Uint8s []uint8
}

// Extend returns a copy of an ONNX file with added nodes and weights, and with its inputs and outputs replaced. The IR
// version and the existing opsets are unchanged. Tensor names are not checked until a runtime loads the graph.
func Extend(file []byte, x Extension) ([]byte, error) {
	nodes, err := Extension{Nodes: x.Nodes}.encode()
	if err != nil {
		return nil, err
	}
	ends, err := Extension{Inputs: x.Inputs, Outputs: x.Outputs}.encode()
	if err != nil {
		return nil, err
	}
	first, err := Extension{Nodes: x.First}.encode()
	if err != nil {
		return nil, err
	}
	var rest, own []byte
	err = forEachField(file, func(f field) error {
		if f.number != modelGraphField {
			rest = f.append(rest)
			return nil
		}
		return forEachField(f.body, func(f field) error {
			if f.number != graphInputField && f.number != graphOutputField {
				own = f.append(own)
			}
			return nil
		})
	})
	if err != nil {
		return nil, err
	}
	if own == nil {
		return nil, errCorrupt
	}
	imported := map[string]bool{"": true}
	for _, n := range slices.Concat(x.First, x.Nodes) {
		if !imported[n.Domain] {
			imported[n.Domain] = true
			opset := appendString(nil, opsetDomainField, n.Domain)
			rest = appendBytes(rest, modelOpsetImportField, appendVarint(opset, opsetVersionField, 1))
		}
	}
	for _, key := range slices.Sorted(maps.Keys(x.Metadata)) {
		entry := appendString(nil, entryKeyField, key)
		entry = appendString(entry, entryValueField, x.Metadata[key])
		rest = appendBytes(rest, modelMetadataPropsField, entry)
	}
	return appendGraph(rest, slices.Concat(first, own, nodes), x.Weights, ends), nil
}

// appendGraph appends a graph that consists of the encoded fields `before`, the weights, and the encoded fields `after`.
// It computes the size first, so that the weights are copied only once.
func appendGraph(model, before []byte, weights []Weight, after []byte) []byte {
	size := len(before) + len(after)
	for _, w := range weights {
		size += len(w.header()) + w.dataSize()
	}
	model = appendFieldHeader(model, modelGraphField, size)
	file := append(make([]byte, 0, len(model)+size), model...)
	file = append(file, before...)
	for _, w := range weights {
		file = w.append(file)
	}
	return append(file, after...)
}

// encode returns the GraphProto fields that the extension adds.
func (x Extension) encode() (out []byte, err error) {
	for _, n := range x.Nodes {
		var b []byte
		for _, name := range n.Inputs {
			b = appendString(b, nodeInputField, name)
		}
		for _, name := range n.Outputs {
			b = appendString(b, nodeOutputField, name)
		}
		b = appendString(b, nodeOpTypeField, n.Op)
		if n.Domain != "" {
			b = appendString(b, nodeDomainField, n.Domain)
		}
		for _, name := range slices.Sorted(maps.Keys(n.Attributes)) {
			a, err := attribute(name, n.Attributes[name])
			if err != nil {
				return nil, fmt.Errorf("node %s: %w", n.Op, err)
			}
			b = appendBytes(b, nodeAttributeField, a)
		}
		out = appendBytes(out, graphNodeField, b)
	}
	for _, w := range x.Weights {
		out = w.append(out)
	}
	for i, t := range slices.Concat(x.Inputs, x.Outputs) {
		b, err := t.bytes()
		if err != nil {
			return nil, err
		}
		number := uint64(graphInputField)
		if i >= len(x.Inputs) {
			number = graphOutputField
		}
		out = appendBytes(out, number, b)
	}
	return out, nil
}

func attribute(name string, value any) ([]byte, error) {
	b := appendString(nil, attributeNameField, name)
	kind := uint64(0)
	switch v := value.(type) {
	case float32:
		b = binary.AppendUvarint(b, attributeFloatField<<3|wireFixed32)
		b = binary.LittleEndian.AppendUint32(b, math.Float32bits(v))
		kind = attributeTypeFloat
	case int:
		b = appendVarint(b, attributeIntField, v)
		kind = attributeTypeInt
	case string:
		b = appendString(b, attributeStringField, v)
		kind = attributeTypeString
	case []int:
		for _, i := range v {
			b = appendVarint(b, attributeIntsField, i)
		}
		kind = attributeTypeInts
	default:
		return nil, fmt.Errorf("%w: attribute %s is a %T", inspection.ErrInvalid, name, value)
	}
	return appendVarint(b, attributeTypeField, int(kind)), nil
}

func (w Weight) dataSize() int { return len(w.Uint8s) + len(w.Int8s) + 8*len(w.Ints) + 4*len(w.Floats) }

// header returns the encoding of w as a field of a graph, up to where its values begin.
func (w Weight) header() []byte {
	var b []byte
	for _, n := range w.Shape {
		b = appendVarint(b, tensorDimsField, n)
	}
	kind := dataTypeFloat
	switch {
	case w.Ints != nil:
		kind = dataTypeInt64
	case w.Int8s != nil:
		kind = dataTypeInt8
	case w.Uint8s != nil:
		kind = dataTypeUint8
	}
	b = appendVarint(b, tensorDataTypeField, kind)
	b = appendString(b, tensorNameField, w.Name)
	b = appendFieldHeader(b, tensorRawDataField, w.dataSize())
	return append(appendFieldHeader(nil, graphInitializerField, len(b)+w.dataSize()), b...)
}

// append appends w to the encoded fields of a graph.
func (w Weight) append(graph []byte) []byte {
	data := append(append(graph, w.header()...), w.Uint8s...)
	for _, v := range w.Int8s {
		data = append(data, byte(v))
	}
	for _, v := range w.Ints {
		data = binary.LittleEndian.AppendUint64(data, uint64(v))
	}
	for _, v := range w.Floats {
		data = binary.LittleEndian.AppendUint32(data, math.Float32bits(v))
	}
	return data
}

func (t Tensor) bytes() ([]byte, error) {
	kind := uint64(0)
	for v := range uint64(dataTypeBFloat16 + 1) {
		if elementType(v) == t.Type {
			kind = v
		}
	}
	if kind == 0 {
		return nil, fmt.Errorf("%w: tensor %s has the type %q", inspection.ErrInvalid, t.Name, t.Type)
	}
	var axes []byte
	for i, n := range t.Shape {
		axis := appendVarint(nil, dimValueField, int(n))
		if n < 0 {
			axis = appendString(nil, dimParamField, fmt.Sprintf("%s_%d", t.Name, i))
		}
		axes = appendBytes(axes, shapeDimField, axis)
	}
	tensor := appendVarint(nil, tensorTypeElemTypeField, int(kind))
	tensor = appendBytes(tensor, tensorTypeShapeField, axes)
	info := appendString(nil, valueInfoNameField, t.Name)
	return appendBytes(info, valueInfoTypeField, appendBytes(nil, typeTensorField, tensor)), nil
}

// append re-encodes the field and appends it to b. It does not support fixed-width numbers, which do not occur in the
// messages that Extend copies.
func (f field) append(b []byte) []byte {
	if f.isBody {
		return appendBytes(b, f.number, f.body)
	}
	return binary.AppendUvarint(binary.AppendUvarint(b, f.number<<3), f.value)
}

func appendBytes(b []byte, number uint64, body []byte) []byte {
	return append(appendFieldHeader(b, number, len(body)), body...)
}

// appendFieldHeader appends the key and the length of a field whose body has `size` bytes.
func appendFieldHeader(b []byte, number uint64, size int) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, number<<3|wireBytes), uint64(size))
}

func appendString(b []byte, number uint64, s string) []byte {
	return appendBytes(b, number, []byte(s))
}

func appendVarint(b []byte, number uint64, v int) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, number<<3), uint64(v))
}
