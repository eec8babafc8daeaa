package onnx

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/x448/float16"

	"github.com/assay-vision/assay/inspection"
)

// float32Inputs maps operators to the indices of their inputs that must stay float32. Resize has its scales at index 1
// in opset 10, and at index 2 in later opsets.
var float32Inputs = map[string][]int{
	"Resize":            {1, 2},
	"Upsample":          {1},
	"NonMaxSuppression": {0, 1, 3, 4},
}

// ToFloat16 returns a copy of a float32 graph that computes in float16. Its inputs and outputs keep their names and
// stay float32, so the same manifest describes both graphs. Read must have validated the file.
//
// A weight is rounded to the nearest float16, except that it never becomes infinite or zero. Values that the graph
// computes have no such protection, so the caller must compare the two graphs' results. A runtime refuses the new graph
// if one of its operators has no float16 form. The error wraps inspection.ErrInvalid.
func ToFloat16(file []byte, m *Model) ([]byte, error) {
	isNested := m.Uses("If") || m.Uses("Loop") || m.Uses("Scan") || len(m.Functions) > 0
	isQuantised := slices.ContainsFunc(m.Operators, func(o Operator) bool {
		return int8Weights[o.Name] != [2]int{} || o.Name == "QuantizeLinear" || o.Name == "ConvInteger"
	})
	if isNested || isQuantised || len(m.External) > 0 {
		return nil, fmt.Errorf("%w: a graph with control flow, functions, quantised operators or external weights "+
			"cannot be converted to float16: export it in float16 instead", inspection.ErrInvalid)
	}
	h := halver{hasTwin: map[string]bool{}}
	for _, t := range slices.Concat(m.Inputs, m.Outputs) {
		h.hasTwin[t.Name] = t.Type == "float32"
	}
	for _, f := range graphFields(file) {
		if name, tensor := constantOf(f); isFloat32(tensor) {
			h.hasTwin[name] = true
		}
	}
	for _, t := range m.Inputs {
		if h.hasTwin[t.Name] {
			h.inputCasts = append(h.inputCasts, encodeCast(t.Name, twinOf(t.Name), dataTypeFloat16)...)
		}
	}
	halved, err := editGraph(file, func(f field) ([]byte, error) { return h.edit(f), nil })
	if err != nil {
		return nil, err
	}
	return Rewire(halved, m, nil, nil) // This removes each constant's twin, or its original, if nothing reads it.
}

// halver converts the fields of a graph one by one.
type halver struct {
	// hasTwin is true for the tensors that exist in both precisions: the graph's float32 inputs, outputs and constants.
	// Such a tensor stays float32 under its own name, and twinOf names its float16 twin. All other float tensors become
	// float16 under their own names.
	hasTwin    map[string]bool
	inputCasts []byte // inputCasts contains the encoded nodes that must precede the graph's first node.
	casts      int    // casts counts the Cast nodes within the graph, to give their outputs unique names.
}

func twinOf(name string) string { return name + "/assay/float16" }

// float16Name returns the name under which a tensor is float16, if it is a float at all.
func (h *halver) float16Name(name string) string {
	if h.hasTwin[name] {
		return twinOf(name)
	}
	return name
}

func (h *halver) edit(f field) []byte {
	if name, tensor := constantOf(f); isFloat32(tensor) {
		twin := withStringFields(halveTensor(tensor), tensorNameField, twinOf(name))
		return appendBytes(slices.Clone(f.raw), graphInitializerField, twin)
	}
	switch f.number {
	case graphValueInfoField: // These annotations would contradict the new types.
		return nil
	case graphNodeField:
		before := h.inputCasts
		h.inputCasts = nil
		return append(before, h.editNode(f.body)...)
	}
	return f.raw
}

// editNode returns the graph fields that replace an encoded node: the node itself, and the Cast nodes around it.
func (h *halver) editNode(node []byte) []byte {
	var before, after []byte
	inputs := stringFields(node, nodeInputField)
	for i, name := range inputs {
		switch {
		case !slices.Contains(float32Inputs[stringField(node, nodeOpTypeField)], i):
			inputs[i] = h.float16Name(name)
		case name != "" && !h.hasTwin[name]:
			inputs[i] = h.newName()
			before = append(before, encodeCast(name, inputs[i], dataTypeFloat)...)
		}
	}
	outputs := stringFields(node, nodeOutputField)
	for i, name := range outputs {
		outputs[i] = h.float16Name(name)
		if writesFloat32(node) {
			outputs[i] = h.newName()
			after = append(after, encodeCast(outputs[i], h.float16Name(name), dataTypeFloat16)...)
		}
		if h.hasTwin[name] {
			after = append(after, encodeCast(twinOf(name), name, dataTypeFloat)...)
		}
	}
	attributes := stringFields(node, nodeAttributeField)
	for i, a := range attributes {
		attributes[i] = string(halveAttribute([]byte(a)))
	}
	node = withStringFields(node, nodeInputField, inputs...)
	node = withStringFields(node, nodeOutputField, outputs...)
	node = withStringFields(node, nodeAttributeField, attributes...)
	return append(appendBytes(before, graphNodeField, node), after...)
}

func (h *halver) newName() string {
	h.casts++
	return fmt.Sprint("assay/cast", h.casts)
}

func encodeCast(from, to string, dataType int) []byte {
	cast := Node{Op: "Cast", Inputs: []string{from}, Outputs: []string{to}, Attributes: map[string]any{"to": dataType}}
	encoded, _ := Extension{Nodes: []Node{cast}}.encode() // This cannot fail, because an int is a valid attribute.
	return encoded
}

// writesFloat32 reports whether an encoded node gives float32 values without an attribute that could be converted.
func writesFloat32(node []byte) bool {
	attribute := stringField([]byte(stringField(node, nodeAttributeField)), attributeNameField)
	switch stringField(node, nodeOpTypeField) {
	case "Constant":
		return attribute == "value_float" || attribute == "value_floats"
	case "ConstantOfShape":
		return attribute == ""
	}
	return false
}

// halveAttribute converts an encoded attribute that names the type float32, as in Cast, or that holds a float32 tensor,
// as in ConstantOfShape. It returns any other attribute unchanged.
func halveAttribute(a []byte) (out []byte) {
	name := stringField(a, attributeNameField)
	_ = forEachField(a, func(f field) error { // This cannot fail, because Read has validated the file.
		switch {
		case f.number == attributeIntField && f.value == dataTypeFloat && (name == "to" || name == "dtype"):
			out = appendVarint(out, attributeIntField, dataTypeFloat16)
		case f.number == attributeTensorField && isFloat32(f.body):
			out = appendBytes(out, attributeTensorField, halveTensor(f.body))
		default:
			out = append(out, f.raw...)
		}
		return nil
	})
	return out
}

func isFloat32(tensor []byte) bool {
	t, err := readRaw(tensor)
	return err == nil && t.isFloat
}

// halveTensor converts an encoded TensorProto of float32 to float16.
func halveTensor(tensor []byte) (out []byte) {
	_ = forEachField(tensor, func(f field) error { // This cannot fail, because Read has validated the file.
		if f.number != tensorDataTypeField && f.number != tensorFloatDataField && f.number != tensorRawDataField {
			out = append(out, f.raw...)
		}
		return nil
	})
	values := floatTensor(tensor).Floats
	out = appendVarint(out, tensorDataTypeField, dataTypeFloat16)
	out = slices.Grow(appendFieldHeader(out, tensorRawDataField, 2*len(values)), 2*len(values))
	for _, v := range values {
		out = binary.LittleEndian.AppendUint16(out, roundWeight(v).Bits())
	}
	return out
}

// roundWeight returns the nearest float16 that is finite and not zero, if v is. A mask of -1e9 would otherwise give NaN
// when it is multiplied by zero, and an epsilon of 1e-12 would no longer prevent a division by zero.
func roundWeight(v float32) float16.Float16 {
	const smallest, largest = 0x1p-24, 65504
	if size := math.Abs(float64(v)); size > 0 && !math.IsInf(size, 0) {
		v = float32(math.Copysign(min(max(size, smallest), largest), float64(v)))
	}
	return float16.Fromfloat32(v)
}
