package onnx

import (
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/assay-vision/assay/inspection"
)

// These limits bound the memory used to parse a file. They are far above what real networks need.
const (
	maxDepth    = 100     // nesting depth of subgraphs
	maxItems    = 1 << 20 // total number of nodes, tensors, axes and metadata entries
	maxText     = 1 << 20 // bytes of one name or metadata value
	maxAllText  = 1 << 26
	maxExternal = 8
)

// Read parses an ONNX file. The result does not alias data. The error wraps inspection.ErrInvalid.
func Read(data []byte) (*Model, error) {
	r := reader{
		m: &Model{
			Opsets:    map[string]int64{},
			Metadata:  map[string]string{},
			nodes:     map[string]*node{},
			constants: map[string][]float64{},

			nestedConstants: map[string][]float64{},
		},
		operators: map[Operator]bool{},
		functions: map[Operator]bool{},
		weights:   map[string]bool{},
	}
	if err := r.model(data); err != nil {
		return nil, err
	}
	if !r.hasGraph || len(r.m.Opsets) == 0 {
		return nil, errCorrupt
	}
	r.m.Inputs = slices.DeleteFunc(r.m.Inputs, func(t Tensor) bool {
		return r.weights[t.Name]
	})
	r.m.Weights = len(r.weights)
	r.m.Operators = sortedOperators(r.operators)
	r.m.Functions = sortedOperators(r.functions)
	return r.m, nil
}

// reader parses one file. Each method takes the bytes of one onnx.proto message.
type reader struct {
	m                    *Model
	hasGraph             bool
	operators, functions map[Operator]bool
	// weights is the set of names of the main graph's weight tensors (initialisers).
	weights     map[string]bool
	items, text int
	interned    map[string]string
}

// countItem counts one parsed item, such as a node or tensor, and returns an error once there are more than maxItems.
func (r *reader) countItem() error {
	r.items++
	if r.items > maxItems {
		return fmt.Errorf("%w: the graph has more than %d nodes, tensors and axes: is it one network?",
			inspection.ErrInvalid, maxItems)
	}
	return nil
}

// intern copies a string, sharing one copy between equal names.
func (r *reader) intern(b []byte) (string, error) {
	if s, ok := r.interned[string(b)]; ok {
		return s, nil
	}
	r.text += len(b)
	switch {
	case len(b) > maxText || r.text > maxAllText:
		return "", fmt.Errorf("%w: names and metadata of the graph are longer than %d bytes: is it one network?",
			inspection.ErrInvalid, maxText)
	case !utf8.Valid(b):
		return "", errCorrupt
	}
	if r.interned == nil {
		r.interned = map[string]string{}
	}
	s := string(b)
	r.interned[s] = s
	return s, nil
}

func (r *reader) model(b []byte) error {
	return forEachField(b, func(f field) (err error) {
		switch f.number {
		case modelIRVersionField:
			r.m.IR = int64(f.value)
		case modelProducerNameField:
			r.m.Producer, err = r.intern(f.body)
		case modelGraphField:
			r.hasGraph = r.hasGraph || f.isBody
			err = r.graph(f.body, 0)
		case modelOpsetImportField:
			err = r.opset(f.body)
		case modelMetadataPropsField:
			err = r.metadata(f.body)
		case modelTrainingInfoField: // Training info contains two further graphs, so parse those too.
			err = forEachField(f.body, func(f field) error {
				if f.number == trainingInitializationField || f.number == trainingAlgorithmField {
					return r.graph(f.body, 1)
				}
				return nil
			})
		case modelFunctionsField:
			err = r.function(f.body)
		}
		return err
	})
}

func (r *reader) opset(b []byte) error {
	var o Operator
	var version int64
	err := forEachField(b, func(f field) (err error) {
		switch f.number {
		case opsetDomainField:
			o.Domain, err = r.domain(f.body)
		case opsetVersionField:
			version = int64(f.value)
		}
		return err
	})
	if err != nil {
		return err
	}
	r.m.Opsets[o.Domain] = max(r.m.Opsets[o.Domain], version)
	return r.countItem()
}

// domain returns an operator domain, normalising "ai.onnx" to its synonym "".
func (r *reader) domain(b []byte) (string, error) {
	if string(b) == "ai.onnx" {
		return "", nil
	}
	return r.intern(b)
}

func (r *reader) metadata(b []byte) error {
	var key, value string
	err := forEachField(b, func(f field) (err error) {
		switch f.number {
		case entryKeyField:
			key, err = r.intern(f.body)
		case entryValueField:
			value, err = r.intern(f.body)
		}
		return err
	})
	if err != nil {
		return err
	}
	r.m.Metadata[key] = value
	return r.countItem()
}

// graph parses a GraphProto. The main graph has depth 0.
func (r *reader) graph(b []byte, depth int) error {
	if depth > maxDepth {
		return fmt.Errorf("%w: graphs lie more than %d deep in each other: is it one network?",
			inspection.ErrInvalid, maxDepth)
	}
	return forEachField(b, func(f field) (err error) {
		switch f.number {
		case graphNodeField:
			err = r.node(f.body, depth)
		case graphInitializerField:
			err = r.tensor(f.body, depth == 0)
		case graphSparseInitializerField:
			err = r.sparse(f.body, depth == 0)
		case graphInputField, graphOutputField:
			if depth > 0 {
				return nil
			}
			var t Tensor
			t, err = r.valueInfo(f.body)
			if f.number == graphInputField {
				r.m.Inputs = append(r.m.Inputs, t)
			} else {
				r.m.Outputs = append(r.m.Outputs, t)
			}
		}
		return err
	})
}

func (r *reader) function(b []byte) error {
	var o Operator
	err := forEachField(b, func(f field) (err error) {
		switch f.number {
		case functionNameField:
			o.Name, err = r.intern(f.body)
		case functionNodeField:
			err = r.node(f.body, 1)
		case functionDomainField:
			o.Domain, err = r.domain(f.body)
		case functionAttributeProtoField:
			err = r.attribute(f.body, 1)
		}
		return err
	})
	if err != nil {
		return err
	}
	r.functions[o] = true
	return r.countItem()
}

func (r *reader) node(b []byte, depth int) error {
	var o Operator
	n := &node{}
	err := forEachField(b, func(f field) (err error) {
		switch f.number {
		case nodeInputField:
			n.inputs, err = r.appendName(n.inputs, f.body)
		case nodeOutputField:
			n.outputs, err = r.appendName(n.outputs, f.body)
		case nodeOpTypeField:
			o.Name, err = r.intern(f.body)
		case nodeAttributeField:
			if err = r.attribute(f.body, depth); err == nil {
				err = n.readAttribute(f.body)
			}
		case nodeDomainField:
			o.Domain, err = r.domain(f.body)
		}
		return err
	})
	if err != nil {
		return err
	}
	r.operators[o] = true
	if n.op = o.String(); n.op == "NonMaxSuppression" {
		r.m.suppressions = append(r.m.suppressions, n)
	}
	for _, name := range n.outputs {
		switch {
		case name == "": // an empty name marks an omitted optional output
		case depth == 0:
			r.m.nodes[name] = n
		case n.op == "Constant":
			for _, values := range n.numbers {
				r.noteNestedConstant(name, values)
			}
		}
	}
	return r.countItem()
}

func (r *reader) noteNestedConstant(name string, values []float64) {
	if len(values) == 1 {
		r.m.nestedConstants[name] = append(r.m.nestedConstants[name], values[0])
	}
}

// appendName appends the name of a node's input or output.
func (r *reader) appendName(names []string, b []byte) ([]string, error) {
	name, err := r.intern(b)
	if err != nil {
		return nil, err
	}
	return append(names, name), r.countItem()
}

// attribute parses any subgraphs and tensors inside a node's attribute.
func (r *reader) attribute(b []byte, depth int) error {
	return forEachField(b, func(f field) error {
		switch f.number {
		case attributeTensorField, attributeTensorsField:
			return r.tensor(f.body, false)
		case attributeGraphField, attributeGraphsField:
			return r.graph(f.body, depth+1)
		case attributeSparseTensorField, attributeSparseTensorsField:
			return r.sparse(f.body, false)
		}
		return nil
	})
}

func (r *reader) sparse(b []byte, weight bool) error {
	return forEachField(b, func(f field) error {
		switch f.number {
		case sparseValuesField: // the values tensor carries the sparse tensor's name
			return r.tensor(f.body, weight)
		case sparseIndicesField:
			return r.tensor(f.body, false)
		}
		return nil
	})
}

// tensor records a TensorProto's size, and whether its data is in an external file. The argument `weight` is true for
// an initialiser of the main graph.
func (r *reader) tensor(b []byte, weight bool) error {
	name, isExternal := "", false
	err := forEachField(b, func(f field) (err error) {
		switch f.number {
		case tensorFloatDataField, tensorInt32DataField, tensorStringDataField, tensorInt64DataField,
			tensorRawDataField, tensorDoubleDataField, tensorUint64DataField:
			r.m.WeightBytes += int64(len(f.body))
		case tensorNameField:
			name, err = r.intern(f.body)
		case tensorExternalDataField:
			isExternal = true
			// Ignore a parse error here. Inline parses the entry again, and reports the error.
			if key, value, _ := externalEntry(f.body); key == "location" && r.m.ExternalFile == "" {
				r.m.ExternalFile = value
			}
		case tensorDataLocationField:
			isExternal = isExternal || f.value != dataLocationDefault
		}
		return err
	})
	if err != nil {
		return err
	}
	if isExternal && len(r.m.External) < maxExternal {
		r.m.External = append(r.m.External, name)
	}
	if weight {
		r.weights[name] = true
		if values := smallTensor(b); values != nil {
			r.m.constants[name] = values
		}
	} else if name != "" {
		r.noteNestedConstant(name, smallTensor(b))
	}
	return r.countItem()
}

func (r *reader) valueInfo(b []byte) (Tensor, error) {
	var t Tensor
	err := forEachField(b, func(f field) (err error) {
		switch f.number {
		case valueInfoNameField:
			t.Name, err = r.intern(f.body)
		case valueInfoTypeField:
			err = r.valueType(f.body, &t)
		}
		return err
	})
	if err != nil {
		return Tensor{}, err
	}
	return t, r.countItem()
}

func (r *reader) valueType(b []byte, t *Tensor) error {
	return forEachField(b, func(f field) error {
		switch f.number {
		case typeTensorField:
			return r.tensorType(f.body, t)
		case typeSequenceField:
			t.Type = "sequence"
		case typeMapField:
			t.Type = "map"
		case typeSparseTensorField:
			t.Type = "sparse tensor"
		case typeOptionalField:
			t.Type = "optional"
		}
		return nil
	})
}

func (r *reader) tensorType(b []byte, t *Tensor) error {
	return forEachField(b, func(f field) error {
		switch f.number {
		case tensorTypeElemTypeField:
			t.Type = elementType(f.value)
		case tensorTypeShapeField:
			if t.Shape == nil {
				t.Shape = []int64{}
			}
			return forEachField(f.body, func(f field) error {
				if f.number != shapeDimField {
					return nil
				}
				d, err := r.axis(f.body)
				t.Shape = append(t.Shape, d)
				return err
			})
		}
		return nil
	})
}

// axis parses the length of an axis. It returns -1 if the length is symbolic or missing.
func (r *reader) axis(b []byte) (int64, error) {
	length := int64(-1)
	err := forEachField(b, func(f field) error {
		if v := int64(f.value); f.number == dimValueField && v > 0 {
			length = v
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	return length, r.countItem()
}

// elementType returns the manifest name for an ONNX element type.
func elementType(v uint64) string {
	names := [...]string{
		dataTypeFloat:      "float32",
		dataTypeUint8:      "uint8",
		dataTypeInt8:       "int8",
		dataTypeUint16:     "uint16",
		dataTypeInt16:      "int16",
		dataTypeInt32:      "int32",
		dataTypeInt64:      "int64",
		dataTypeString:     "string",
		dataTypeBool:       "bool",
		dataTypeFloat16:    "float16",
		dataTypeDouble:     "float64",
		dataTypeUint32:     "uint32",
		dataTypeUint64:     "uint64",
		dataTypeComplex64:  "complex64",
		dataTypeComplex128: "complex128",
		dataTypeBFloat16:   "bfloat16",
	}
	if v < uint64(len(names)) && names[v] != "" {
		return names[v]
	}
	return fmt.Sprintf("type %d", v)
}
