package ort

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// loadedGraph is an ONNX model that is ready to be passed to ONNX Runtime, together with a description of its inputs
// and outputs.
type loadedGraph struct {
	bytes []byte
	info  models.GraphInfo
	// casts lists the graph outputs that had to be cast to float32. It maps each original name to the name of the
	// float32 output.
	casts map[string]string
	// images[i] is the graph's name for image input i of the manifest.
	images []string
	// fastInt8 is true if ONNX Runtime's fast int8 code is safe for this graph, because the weights cannot make it
	// overflow.
	fastInt8 bool
}

// adapt rewrites a graph so that it works with the session's tensor types and options.
func adapt(graph []byte, info models.GraphInfo, m models.Manifest) (loadedGraph, error) {
	// Work around a bug in ONNX Runtime 1.31 by giving each operator its own int8 weights and zero point. With the
	// option x64quantprecision, the runtime converts shared weights once per operator, and the converted tensors get
	// clashing names. A graph that gets the fast kernels runs without that option, and may keep sharing its weights.
	fastInt8 := onnx.Int8CannotSaturate(graph, info.File)
	if !fastInt8 {
		var err error
		if graph, err = onnx.UnshareWeights(graph, info.File); err != nil {
			return loadedGraph{}, fmt.Errorf("%w: %w", inspection.ErrInvalid, err)
		}
	}
	graph, images, err := m.Adapt(graph, info.File)
	if err != nil {
		return loadedGraph{}, err
	}
	g := castOutputs(graph, info, m)
	g.images = images
	g.fastInt8 = fastInt8
	return g, nil
}

// float32Name returns the name of the float32 version of an output.
func (g loadedGraph) float32Name(output string) string {
	if name, ok := g.casts[output]; ok {
		return name
	}
	return output
}

// castOutputs adds Cast nodes to the graph, so that every output listed in the manifest is available as float32.
// Integers below 2^24 stay exact. The graph must do the conversion, because the Go binding corrupts float16 outputs.
func castOutputs(graph []byte, info models.GraphInfo, m models.Manifest) loadedGraph {
	g := loadedGraph{
		bytes: graph,
		info:  info,
		casts: map[string]string{},
	}
	var more []byte
	for _, t := range info.Outputs {
		if t.Type == string(models.Float32) || !isManifestOutput(m, t.Name) {
			continue
		}
		cast := "assay/float32/" + t.Name
		g.casts[t.Name] = cast
		more = slices.Concat(more, lenField(graphNode, castNode(t.Name, cast)),
			lenField(graphOutput, floatOutput(cast)))
	}
	if more != nil {
		// Append a second `graph` field to the encoded model. Protobuf parsers merge the two, which adds the new nodes
		// and outputs to the original graph.
		g.bytes = slices.Concat(graph, lenField(modelGraph, more))
	}
	return g
}

func isManifestOutput(m models.Manifest, output string) bool {
	for _, name := range m.Output.Tensors {
		if name == output {
			return true
		}
	}
	return false
}

// Field numbers of onnx.proto.
const (
	modelGraph  = 7
	graphNode   = 1
	graphOutput = 12

	nodeInput     = 1
	nodeOutput    = 2
	nodeName      = 3
	nodeOpType    = 4
	nodeAttribute = 5

	attributeName = 1
	attributeI    = 3
	attributeType = 20

	valueInfoName      = 1
	valueInfoType      = 2
	typeTensorType     = 1
	tensorTypeElemType = 1

	elemFloat        = 1 // TensorProto.FLOAT
	attributeTypeInt = 2 // AttributeProto.INT
)

// castNode encodes a NodeProto that casts a tensor to float32.
func castNode(from, to string) []byte {
	attribute := slices.Concat(
		lenField(attributeName, []byte("to")),
		intField(attributeI, elemFloat),
		intField(attributeType, attributeTypeInt),
	)
	return slices.Concat(
		lenField(nodeInput, []byte(from)),
		lenField(nodeOutput, []byte(to)),
		lenField(nodeName, []byte(to)),
		lenField(nodeOpType, []byte("Cast")),
		lenField(nodeAttribute, attribute),
	)
}

// floatOutput encodes a ValueInfoProto for a float32 tensor of any shape.
func floatOutput(name string) []byte {
	return slices.Concat(lenField(valueInfoName, []byte(name)),
		lenField(valueInfoType, lenField(typeTensorType, intField(tensorTypeElemType, elemFloat))))
}

// lenField encodes a length-delimited protobuf field, such as a string or a nested message.
func lenField(field protowire.Number, body []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, field, protowire.BytesType), body)
}

// intField encodes a varint protobuf field.
func intField(field protowire.Number, value uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(nil, field, protowire.VarintType), value)
}

// ranks returns how many axes each input has.
func (g loadedGraph) ranks() map[string]int {
	out := map[string]int{}
	for _, t := range g.info.Inputs {
		out[t.Name] = len(t.Shape)
	}
	return out
}

// declaredShapes returns the shapes of the outputs.
func (g loadedGraph) declaredShapes() map[string][]int64 {
	out := map[string][]int64{}
	for _, t := range g.info.Outputs {
		out[t.Name] = t.Shape
	}
	return out
}

// dynamicOutputs reports, by name, which outputs may change size between runs. These outputs have an unknown shape, or
// a dynamic axis other than the batch axis.
func (g loadedGraph) dynamicOutputs(m models.Manifest) map[string]bool {
	out := map[string]bool{}
	axes := m.OutputAxes()
	for role, name := range m.Output.Tensors {
		i := slices.IndexFunc(g.info.Outputs, func(t models.TensorInfo) bool {
			return t.Name == name
		})
		if i < 0 {
			continue
		}
		shape := g.info.Outputs[i].Shape
		own := shape
		if models.Batched(axes[role], len(shape)) && len(shape) > 0 {
			own = shape[1:]
		}
		out[name] = len(shape) == 0 || slices.ContainsFunc(own, func(n int64) bool {
			return n <= 0
		})
	}
	return out
}
