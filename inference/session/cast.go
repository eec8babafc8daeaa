package session

import (
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// castOutputs adds Cast nodes to the graph, so that every output listed in the manifest is available as float32.
// Integers below 2^24 stay exact. The graph must do the conversion, because ONNX Runtime's Go binding corrupts float16
// outputs.
func castOutputs(graph []byte, outputs []Output) []byte {
	var more []byte
	for i, o := range outputs {
		isRepeated := i > 0 && outputs[i-1].Name == o.Name
		if o.NameInGraph != o.Name && !isRepeated {
			more = slices.Concat(more, lenField(graphNode, castNode(o.Name, o.NameInGraph)),
				lenField(graphOutput, floatOutput(o.NameInGraph)))
		}
	}
	if more == nil {
		return graph
	}
	// Append a second `graph` field to the encoded model. Protobuf parsers merge the two, which adds the new nodes and
	// outputs to the original graph.
	return slices.Concat(graph, lenField(modelGraph, more))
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
