package onnx

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"slices"
	"strconv"
)

// BackboneKey is the ONNX metadata key under which a Backbone is stored.
const BackboneKey = "assay.backbone"

// Backbone marks a subgraph that several models have in common, so that they can share one copy of it. The mark is
// stored as ONNX metadata, which other programs ignore. See ADR 0100.
type Backbone struct {
	// Inputs and Outputs are the backbone's input and output tensors. They are float32, and have fixed sizes except for
	// the batch axis. A model may run the backbone several times, and the run from Inputs[i] then gives Outputs[i].
	Inputs  []Tensor `json:"Inputs"`
	Outputs []Tensor `json:"Outputs"`
	// Weights is the number of initialisers (weight tensors) that belong to the backbone. They come first in the file,
	// and are byte-identical in all models with this backbone.
	Weights int `json:"Weights"`
	// Bypass lists the tensors that are computed before the backbone, and that the model's own nodes read after it.
	Bypass []Tensor `json:"Bypass,omitempty"`
	// Second is set if the backbone has two stages, with nodes of the model's own between them. Inputs and Outputs then
	// describe the first stage.
	Second *SecondStage `json:"Second,omitempty"`
}

// SecondStage marks the second shared subgraph of a Backbone. Its tensors follow the same rules as the first stage's.
type SecondStage struct {
	Inputs  []Tensor `json:"Inputs"`
	Outputs []Tensor `json:"Outputs"`
	// Bypass lists the tensors that are computed between the two stages, and are needed again after the second stage.
	Bypass []Tensor `json:"Bypass"`
}

// String encodes b as JSON, for storing under BackboneKey in a file's metadata.
func (b Backbone) String() string {
	text, _ := json.Marshal(b) // cannot fail for strings and numbers
	return string(text)
}

// Backbone describes the part of the graph that other models may share. The result ok is false if the file's metadata
// has no valid description.
func (m *Model) Backbone() (b Backbone, ok bool) {
	err := json.Unmarshal([]byte(m.Metadata[BackboneKey]), &b)
	isInvalid := func(t Tensor) bool {
		const maxValues = 1 << 26 // maximum number of elements in a tensor, for one sample
		values := 1.0
		for _, n := range t.Shape[min(1, len(t.Shape)):] {
			values *= float64(max(n, 0))
		}
		return t.Type != "float32" || len(t.Shape) < 2 || values < 1 || values > maxValues || m.nodes[t.Name] == nil
	}
	isComplete := err == nil && len(b.Inputs) > 0 && len(b.Outputs) == len(b.Inputs)
	tensors := slices.Concat(b.Inputs, b.Outputs, b.Bypass)
	if s := b.Second; s != nil {
		isComplete = isComplete && len(s.Inputs) > 0 && len(s.Outputs) == len(s.Inputs)
		tensors = slices.Concat(tensors, s.Inputs, s.Outputs, s.Bypass)
	}
	return b, isComplete && !slices.ContainsFunc(tensors, isInvalid)
}

// BackboneWeights returns the byte range in file of the weights that other models may share. The range is empty if the
// file marks no weights as shared.
func BackboneWeights(file []byte) (from, to int) {
	m, err := Read(file)
	if err != nil {
		return 0, 0
	}
	b, ok := m.Backbone()
	seen := 0
	for _, f := range graphFields(file) {
		if !ok || f.number != graphInitializerField || seen >= b.Weights {
			continue
		}
		at := cap(file) - cap(f.raw)
		if seen++; seen == 1 {
			from = at
		}
		to = at + len(f.raw)
	}
	return from, to
}

// graphFields returns the protobuf fields of the file's main graph, without copying their bytes. Read must have
// validated the file.
func graphFields(file []byte) (all []field) {
	_ = forEachField(file, func(f field) error {
		if f.number != modelGraphField {
			return nil
		}
		return forEachField(f.body, func(f field) error {
			all = append(all, f)
			return nil
		})
	})
	return all
}

// Extract returns the subgraph between the given input and output tensors, like Python's onnx.utils.extract_model. ok is
// false if the outputs cannot be computed from the given inputs alone.
//
// The file must have been accepted by Read. Its nodes must be in topological order, and must not contain nested graphs.
func Extract(file []byte, inputs, outputs []Tensor) (part []byte, ok bool) {
	return extract(file, inputs, outputs, nil)
}

// SharedInput and SharedOutput name the ends of a subgraph from ExtractShared.
const (
	SharedInput  = "assay/shared/input"
	SharedOutput = "assay/shared/output"
)

// ExtractShared is like Extract for one run of a backbone. The subgraph accepts tensors of any size, and numbers the
// tensors that it computes. It thus has identical bytes in all files, and for all runs within one file.
func ExtractShared(file []byte, input, output Tensor) (part []byte, ok bool) {
	for _, t := range []*Tensor{&input, &output} {
		t.Shape = slices.Repeat([]int64{-1}, len(t.Shape))
	}
	names := renaming{input.Name: SharedInput, output.Name: SharedOutput}
	return extract(file, []Tensor{input}, []Tensor{output}, names)
}

// renaming maps the names of tensors to new names. A nil renaming changes nothing.
type renaming map[string]string

// node returns the encoded field of a node whose tensors are renamed. An output that has no new name yet gets a number.
func (r renaming) node(f field) []byte {
	if r == nil {
		return f.raw
	}
	for _, name := range stringFields(f.body, nodeOutputField) {
		if name != "" && r[name] == "" {
			r[name] = "assay/shared/" + strconv.Itoa(len(r))
		}
	}
	body := f.body
	for _, number := range []uint64{nodeInputField, nodeOutputField} {
		names := stringFields(body, number)
		for i, name := range names {
			names[i] = cmp.Or(r[name], name)
		}
		body = withStringFields(body, number, names...)
	}
	return appendBytes(nil, graphNodeField, body)
}

func (r renaming) tensors(all []Tensor) (renamed []Tensor) {
	for _, t := range all {
		t.Name = cmp.Or(r[t.Name], t.Name)
		renamed = append(renamed, t)
	}
	return renamed
}

// extract omits the file's metadata, so that the same subgraph from different files has identical bytes.
func extract(file []byte, inputs, outputs []Tensor, names renaming) (part []byte, ok bool) {
	needed := map[string]bool{}
	need := func(name string) {
		if name != "" && !slices.ContainsFunc(inputs, func(t Tensor) bool { return t.Name == name }) {
			needed[name] = true
		}
	}
	for _, t := range outputs {
		need(t.Name)
	}
	provide := func(names []string) bool {
		before := len(needed)
		for _, name := range names {
			delete(needed, name)
		}
		return len(needed) < before
	}
	fields := graphFields(file)
	var nodes []field
	for _, f := range slices.Backward(fields) {
		if f.number != graphNodeField || !provide(stringFields(f.body, nodeOutputField)) {
			continue
		}
		nodes = append(nodes, f)
		for _, name := range stringFields(f.body, nodeInputField) {
			need(name)
		}
	}
	var kept [][]byte
	for _, f := range slices.Backward(nodes) {
		kept = append(kept, names.node(f))
	}
	for _, f := range fields {
		if f.number == graphInitializerField && provide(stringFields(f.body, tensorNameField)) {
			kept = append(kept, f.raw)
		}
	}
	ends, err := Extension{Inputs: names.tensors(inputs), Outputs: names.tensors(outputs)}.encode()
	kept = append(kept, ends, appendString(nil, graphNameField, "part"))
	_ = forEachField(file, func(f field) error {
		if f.number == modelIRVersionField || f.number == modelOpsetImportField {
			part = append(part, f.raw...)
		}
		return nil
	})
	size := 0
	for _, raw := range kept {
		size += len(raw)
	}
	part = binary.AppendUvarint(binary.AppendUvarint(part, modelGraphField<<3|wireBytes), uint64(size))
	return bytes.Join(slices.Insert(kept, 0, part), nil), err == nil && len(needed) == 0
}
