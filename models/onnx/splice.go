package onnx

import (
	"maps"
	"slices"
)

// Splice is a change at one node of the main graph.
type Splice struct {
	Before []Node // Before lists the nodes that are inserted before the node.
	// Inputs maps the name of each of the node's inputs that changes to the name of its replacement.
	Inputs map[string]string
}

// Rewire returns a copy of a file with the given changes and further weights. The key of a change is the name of its
// node's output. Constants that nothing reads any more are removed. Read must have validated the file.
func Rewire(file []byte, m *Model, changes map[string]Splice, weights []Weight) ([]byte, error) {
	var domains []string
	spliced, err := editGraph(file, func(f field) ([]byte, error) {
		if f.number != graphNodeField {
			return f.raw, nil
		}
		change, ok := changes[stringField(f.body, nodeOutputField)]
		if !ok {
			return f.raw, nil
		}
		for _, n := range change.Before {
			if _, imported := m.Opsets[n.Domain]; !imported && !slices.Contains(domains, n.Domain) {
				domains = append(domains, n.Domain)
			}
		}
		inputs := stringFields(f.body, nodeInputField)
		for i, name := range inputs {
			if other, ok := change.Inputs[name]; ok {
				inputs[i] = other
			}
		}
		added, err := Extension{Nodes: change.Before}.encode()
		return appendBytes(added, graphNodeField, withStringFields(f.body, nodeInputField, inputs...)), err
	})
	if err != nil {
		return nil, err
	}
	var rest []byte
	err = forEachField(spliced, func(f field) error {
		if f.number != modelGraphField && f.number != modelIRVersionField {
			rest = append(rest, f.raw...)
		}
		return nil
	})
	for _, domain := range domains {
		opset := appendString(nil, opsetDomainField, domain)
		rest = appendBytes(rest, modelOpsetImportField, appendVarint(opset, opsetVersionField, 1))
	}
	const freeInitializers = 4 // Before this version of the format, each initialiser had to be an input too.
	version := appendVarint(nil, modelIRVersionField, int(max(m.IR, freeInitializers)))
	// The opsets come last, because OpenVINO recognises an ONNX file only if its first three fields differ.
	return append(appendGraph(version, withoutUnusedConstants(graphFields(spliced), m), weights, nil), rest...), err
}

// withoutUnusedConstants joins the fields of a graph. It leaves out the constants and Identity nodes that nothing reads.
// It also leaves out the inputs that have an initialiser, because a runtime does not fold those as constants.
func withoutUnusedConstants(fields []field, m *Model) (graph []byte) {
	used := map[string]bool{}
	aliases := map[string]string{}
	for _, f := range fields {
		if f.number == graphNodeField && stringField(f.body, nodeOpTypeField) == "Identity" {
			aliases[stringField(f.body, nodeOutputField)] = stringField(f.body, nodeInputField)
		} else {
			noteReads(f, used)
		}
	}
	for _, name := range slices.Collect(maps.Keys(used)) {
		for source := aliases[name]; source != "" && !used[source]; source = aliases[source] {
			used[source] = true
		}
	}
	for _, f := range fields {
		keeps := true
		switch f.number {
		case graphInitializerField:
			keeps = used[stringField(f.body, tensorNameField)]
		case graphNodeField:
			op := stringField(f.body, nodeOpTypeField)
			keeps = op != "Constant" && op != "Identity" || used[stringField(f.body, nodeOutputField)]
		case graphInputField:
			name := stringField(f.body, valueInfoNameField)
			keeps = slices.ContainsFunc(m.Inputs, func(t Tensor) bool { return t.Name == name })
		}
		if keeps {
			graph = append(graph, f.raw...)
		}
	}
	return graph
}

// noteReads adds the tensors that a graph's node or output reads. A subgraph, such as a branch of If, may read any
// tensor of the graphs around it.
func noteReads(f field, used map[string]bool) {
	if f.number == graphOutputField {
		used[stringField(f.body, valueInfoNameField)] = true
	}
	if f.number != graphNodeField {
		return
	}
	for _, name := range stringFields(f.body, nodeInputField) {
		used[name] = true
	}
	for _, attribute := range stringFields(f.body, nodeAttributeField) {
		b := []byte(attribute)
		for _, graph := range append(stringFields(b, attributeGraphField), stringFields(b, attributeGraphsField)...) {
			_ = forEachField([]byte(graph), func(f field) error { // cannot fail, because Read has validated the file
				noteReads(f, used)
				return nil
			})
		}
	}
}
