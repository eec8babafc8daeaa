package onnx

import (
	"fmt"
	"slices"
)

// editGraph returns a copy of file in which each protobuf field of the main graph is replaced by the result of edit. To
// keep a field unchanged, edit returns f.raw.
func editGraph(file []byte, edit func(f field) ([]byte, error)) ([]byte, error) {
	var out []byte
	err := forEachField(file, func(f field) error {
		if f.number != modelGraphField {
			out = append(out, f.raw...)
			return nil
		}
		graph := make([]byte, 0, len(f.body))
		err := forEachField(f.body, func(f field) error {
			fields, err := edit(f)
			graph = append(graph, fields...)
			return err
		})
		out = appendBytes(out, modelGraphField, graph)
		return err
	})
	return out, err
}

// stringFields returns the values of a repeated string field. Read must have validated the message.
func stringFields(message []byte, number uint64) (all []string) {
	_ = forEachField(message, func(f field) error { // cannot fail, because Read has validated the message
		if f.number == number {
			all = append(all, string(f.body))
		}
		return nil
	})
	return all
}

// stringField returns the value of a string field that is not repeated.
func stringField(message []byte, number uint64) string {
	all := append([]string{""}, stringFields(message, number)...)
	return all[len(all)-1]
}

// withStringFields returns a copy of a validated message with a string field replaced.
func withStringFields(message []byte, number uint64, values ...string) (out []byte) {
	_ = forEachField(message, func(f field) error { // cannot fail, because Read has validated the message
		if f.number != number {
			out = append(out, f.raw...)
		}
		return nil
	})
	for _, v := range values {
		out = appendString(out, number, v)
	}
	return out
}

// CastInput returns a copy of the file that accepts float32 in place of the given float16 input. The argument `from`
// names the new float32 input, which a Cast node converts. Read must have validated the file.
func CastInput(file []byte, input Tensor, from string) ([]byte, error) {
	cast := Node{
		Op:      "Cast",
		Inputs:  []string{from},
		Outputs: []string{input.Name},
	}
	cast.Attributes = map[string]any{"to": dataTypeFloat16}
	added := Extension{Nodes: []Node{cast}, Inputs: []Tensor{{Name: from, Type: "float32", Shape: input.Shape}}}
	return editGraph(file, func(f field) ([]byte, error) {
		if f.number == graphInputField && stringField(f.body, valueInfoNameField) == input.Name {
			return added.encode() // the Cast's position does not matter, because ONNX Runtime sorts the nodes
		}
		return f.raw, nil
	})
}

// SkipResize returns a copy of the file without the initial resize that p describes. The given tensor replaces the
// graph's image input of the same name, and must have the size p.Resized. Read must have validated the file.
func SkipResize(file []byte, p Preprocessing, input Tensor) ([]byte, error) {
	onPath := map[string]*node{}
	for _, n := range p.upToResized {
		onPath[n.outputs[0]] = n
	}
	return editGraph(file, func(f field) ([]byte, error) {
		switch f.number {
		case graphInputField:
			if stringField(f.body, valueInfoNameField) == input.Name {
				return Extension{Inputs: []Tensor{input}}.encode()
			}
		case graphValueInfoField: // drop shape annotations that still have the old size
			if name := stringField(f.body, valueInfoNameField); onPath[name] != nil || name == input.Name {
				return nil, nil
			}
		case graphNodeField:
			if n := onPath[stringField(f.body, nodeOutputField)]; n != nil && (n.op == "Resize" || n.op == "Reshape") {
				return Extension{Nodes: []Node{{Op: "Identity", Inputs: n.inputs[:1], Outputs: n.outputs}}}.encode()
			}
		}
		return f.raw, nil
	})
}

// int8Weights maps each operator that takes 8-bit weights to the input indices of its weights and of their zero point.
var int8Weights = map[string][2]int{
	"DequantizeLinear":      {0, 2},
	"QLinearConv":           {3, 5},
	"QLinearMatMul":         {3, 5},
	"QGemm":                 {3, 5},
	"MatMulInteger":         {1, 3},
	"MatMulIntegerToFloat":  {1, 5},
	"DynamicQuantizeMatMul": {1, 3},
	"QAttention":            {1, 7},
}

// UnshareWeights duplicates the int8 weights and zero points that several operators share, so that each operator has
// its own copy. The graph's results do not change. If nothing is shared, the original slice is returned. Read must have
// validated the file.
func UnshareWeights(file []byte, m *Model) ([]byte, error) {
	hasWeights := func(o Operator) bool { return int8Weights[o.Name] != [2]int{} }
	if !slices.ContainsFunc(m.Operators, hasWeights) {
		return file, nil
	}
	u := unsharer{
		tensors:      map[string][]byte{},
		dequantizers: map[string][]byte{},
		used:         map[string]bool{},
	}
	if _, err := editGraph(file, u.collect); err != nil {
		return nil, err
	}
	out, err := editGraph(file, u.edit)
	if err != nil || u.copies == 0 {
		return file, err
	}
	return out, nil
}

// maxCopied bounds the bytes that UnshareWeights adds.
const maxCopied = 256 << 20

type unsharer struct {
	tensors map[string][]byte // tensors maps the name of each int8 constant to its encoded TensorProto.
	// dequantizers contains the encoded DequantizeLinear nodes that read int8 constants, by output name.
	dequantizers map[string][]byte
	used         map[string]bool
	// added contains the encoded copies of weights that must be inserted before the current node.
	added  []byte
	copies int
	copied int // total size of all copies, in bytes
}

// collect notes the int8 constants, whether they are initialisers or Constant nodes.
func (u *unsharer) collect(f field) ([]byte, error) {
	name, tensor := constantOf(f)
	return nil, forEachField(tensor, func(f field) error {
		if f.number == tensorDataTypeField && elementType(f.value) == "int8" {
			u.tensors[name] = tensor
		}
		return nil
	})
}

func (u *unsharer) edit(f field) ([]byte, error) {
	if f.number != graphNodeField {
		return f.raw, nil
	}
	u.added = nil
	n := u.ownInputs(f.body)
	u.copied += len(u.added)
	if u.copied > maxCopied {
		return nil, fmt.Errorf("copies of its shared int8 weights exceed %d bytes: export it in float32", maxCopied)
	}
	return appendBytes(u.added, graphNodeField, n), nil
}

// ownInputs gives the encoded graph node n its own copy of any int8 weights that an earlier node already uses. It
// returns the rewritten node.
func (u *unsharer) ownInputs(n []byte) []byte {
	op := stringField(n, nodeOpTypeField)
	inputs := stringFields(n, nodeInputField)
	at, quantised := int8Weights[op]
	hasWeights := quantised && at[0] < len(inputs) && u.tensors[inputs[at[0]]] != nil
	for i, name := range inputs {
		isWeight := hasWeights && slices.Contains(at[:], i) && u.tensors[name] != nil
		switch {
		case !isWeight && u.dequantizers[name] == nil:
		case !u.used[name]:
			u.used[name] = true
		case u.copied+len(u.added) <= maxCopied:
			inputs[i] = u.duplicate(name)
		}
	}
	if output := stringField(n, nodeOutputField); hasWeights && op == "DequantizeLinear" {
		u.dequantizers[output] = n
	}
	return withStringFields(n, nodeInputField, inputs...)
}

// duplicate copies the named constant or DequantizeLinear node, and returns the copy's name. A copied node gets its own
// int8 weights. This cannot be left to ONNX Runtime, whose copies of a node still share their weights.
func (u *unsharer) duplicate(name string) string {
	u.copies++
	other := fmt.Sprintf("assay/copy%d", u.copies)
	if tensor := u.tensors[name]; tensor != nil {
		u.added = appendBytes(u.added, graphInitializerField, withStringFields(tensor, tensorNameField, other))
		return other
	}
	n := u.dequantizers[name]
	inputs := stringFields(n, nodeInputField)
	for i, in := range inputs {
		if u.tensors[in] != nil {
			inputs[i] = u.duplicate(in)
		}
	}
	n = withStringFields(withStringFields(n, nodeInputField, inputs...), nodeOutputField, other)
	u.added = appendBytes(u.added, graphNodeField, withStringFields(n, nodeNameField, other))
	return other
}
