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
	// Inputs and Outputs take the place of the graph's own.
	Inputs, Outputs []Tensor
	Nodes           []Node // in the order in which they run, behind the graph's own
	First           []Node // run before the graph's own
	Weights         []Weight
	Metadata        map[string]string
}

// Node is a standard operator at work.
type Node struct {
	Op              string
	Inputs, Outputs []string
	// Attributes hold an int, a float32, a string or a []int.
	Attributes map[string]any
}

// Weight is an initialiser. One of Floats and Ints holds its values in row-major order, as float32 or int64.
type Weight struct {
	Name   string
	Shape  []int
	Floats []float32
	Ints   []int64
}

// Extend returns a copy of an ONNX file with further nodes and weights, and with inputs and outputs of its own. The
// file's version and operator sets stay. It does not check that the names fit together: what loads the graph does.
func Extend(file []byte, x Extension) ([]byte, error) {
	graph, err := x.nodes()
	if err != nil {
		return nil, err
	}
	first, err := Extension{Nodes: x.First}.nodes()
	if err != nil {
		return nil, err
	}
	var rest, own []byte
	err = each(file, func(f field) error {
		if f.number != 7 {
			rest = f.append(rest)
			return nil
		}
		return each(f.body, func(f field) error {
			if f.number != 11 && f.number != 12 { // its inputs and outputs
				own = f.append(own)
			}
			return nil
		})
	})
	if err != nil {
		return nil, err
	}
	if own == nil {
		return nil, errDamaged
	}
	for _, key := range slices.Sorted(maps.Keys(x.Metadata)) {
		rest = appendBody(rest, 14, appendText(appendText(nil, 1, key), 2, x.Metadata[key]))
	}
	return appendBody(rest, 7, slices.Concat(first, own, graph)), nil
}

// nodes are the fields that the extension adds to a graph.
func (x Extension) nodes() (out []byte, err error) {
	for _, n := range x.Nodes {
		var b []byte
		for _, name := range n.Inputs {
			b = appendText(b, 1, name)
		}
		for _, name := range n.Outputs {
			b = appendText(b, 2, name)
		}
		b = appendText(b, 4, n.Op)
		for _, name := range slices.Sorted(maps.Keys(n.Attributes)) {
			a, err := attribute(name, n.Attributes[name])
			if err != nil {
				return nil, fmt.Errorf("node %s: %w", n.Op, err)
			}
			b = appendBody(b, 5, a)
		}
		out = appendBody(out, 1, b)
	}
	for _, w := range x.Weights {
		out = appendBody(out, 5, w.bytes())
	}
	for i, t := range slices.Concat(x.Inputs, x.Outputs) {
		b, err := t.bytes()
		if err != nil {
			return nil, err
		}
		number := uint64(11)
		if i >= len(x.Inputs) {
			number = 12
		}
		out = appendBody(out, number, b)
	}
	return out, nil
}

// Kinds of attributes, as AttributeProto numbers them.
const (
	kindFloat = 1
	kindInt   = 2
	kindText  = 3
	kindInts  = 7
)

func attribute(name string, value any) ([]byte, error) {
	b := appendText(nil, 1, name)
	kind := uint64(0)
	switch v := value.(type) {
	case float32:
		b = binary.LittleEndian.AppendUint32(binary.AppendUvarint(b, 2<<3|wire32), math.Float32bits(v))
		kind = kindFloat
	case int:
		b = appendNumber(b, 3, v)
		kind = kindInt
	case string:
		b = appendText(b, 4, v)
		kind = kindText
	case []int:
		for _, i := range v {
			b = appendNumber(b, 8, i)
		}
		kind = kindInts
	default:
		return nil, fmt.Errorf("%w: attribute %s is a %T", inspection.ErrInvalid, name, value)
	}
	return appendNumber(b, 20, int(kind)), nil
}

func (w Weight) bytes() []byte {
	var b, data []byte
	for _, n := range w.Shape {
		b = appendNumber(b, 1, n)
	}
	kind := 1
	if w.Ints != nil {
		kind = 7
	}
	for _, v := range w.Ints {
		data = binary.LittleEndian.AppendUint64(data, uint64(v))
	}
	for _, v := range w.Floats {
		data = binary.LittleEndian.AppendUint32(data, math.Float32bits(v))
	}
	return appendBody(appendText(appendNumber(b, 2, kind), 8, w.Name), 9, data)
}

func (t Tensor) bytes() ([]byte, error) {
	kind := uint64(0)
	for v := range uint64(17) {
		if elementType(v) == t.Type {
			kind = v
		}
	}
	if kind == 0 {
		return nil, fmt.Errorf("%w: tensor %s has the type %q", inspection.ErrInvalid, t.Name, t.Type)
	}
	var axes []byte
	for i, n := range t.Shape {
		axis := appendNumber(nil, 1, int(n))
		if n < 0 {
			axis = appendText(nil, 2, fmt.Sprintf("%s_%d", t.Name, i))
		}
		axes = appendBody(axes, 1, axis)
	}
	tensor := appendBody(appendNumber(nil, 1, int(kind)), 2, axes)
	return appendBody(appendText(nil, 1, t.Name), 2, appendBody(nil, 1, tensor)), nil
}

// append writes the field as it was read. The messages that are copied have no numbers of fixed width.
func (f field) append(b []byte) []byte {
	if f.isBody {
		return appendBody(b, f.number, f.body)
	}
	return binary.AppendUvarint(binary.AppendUvarint(b, f.number<<3), f.value)
}

func appendBody(b []byte, number uint64, body []byte) []byte {
	return append(binary.AppendUvarint(binary.AppendUvarint(b, number<<3|wireBody), uint64(len(body))), body...)
}

func appendText(b []byte, number uint64, s string) []byte {
	return appendBody(b, number, []byte(s))
}

func appendNumber(b []byte, number uint64, v int) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, number<<3), uint64(v))
}
