package session

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// Graph is an ONNX model that is ready to be passed to a library, together with a description of its inputs and
// outputs. It is never modified, so several sessions can be opened from one Graph.
type Graph struct {
	Signature
	Bytes []byte
	// Info describes the model's file as it was before it was adapted.
	Info models.GraphInfo
	// FastInt8 is true if ONNX Runtime's fast int8 code is safe for this graph, because the weights cannot make it
	// overflow.
	FastInt8 bool
}

// ReadGraph checks a graph against its manifest, and adapts it. The function describe asks a library for the graph's
// inputs and outputs. The error wraps inspection.ErrInvalid.
func ReadGraph(graph []byte, m models.Manifest, describe func([]byte) (models.GraphInfo, error)) (*Graph, error) {
	file, err := models.ReadSelfContained(graph)
	if err != nil {
		return nil, err
	}
	declared := models.InfoOf(file)
	// The file may not declare all tensor shapes, so ask the library. That loads the weights a second time, so skip it
	// for models trained by Assay, which always declare them.
	if _, isTaught := file.Backbone(); !isTaught {
		info, err := describe(graph)
		if err != nil {
			return nil, err
		}
		fillUnknownShapes(info.Outputs, declared.Outputs)
		declared.Inputs = info.Inputs
		declared.Outputs = info.Outputs
	}
	if err := m.Check(declared); err != nil {
		return nil, err
	}
	return adapt(graph, declared, m)
}

// fillUnknownShapes replaces each empty shape in outputs with the shape declared in the model file. This is needed
// because ONNX Runtime reports an empty shape both for a scalar and for an unknown number of axes.
func fillUnknownShapes(outputs, declared []models.TensorInfo) {
	for i, o := range outputs {
		if len(o.Shape) > 0 {
			continue
		}
		outputs[i].Shape = nil
		sameName := func(t models.TensorInfo) bool { return t.Name == o.Name }
		if at := slices.IndexFunc(declared, sameName); at >= 0 {
			outputs[i].Shape = declared[at].Shape
		}
	}
}

// adapt rewrites a graph so that it works with the session's tensor types and options.
func adapt(graph []byte, info models.GraphInfo, m models.Manifest) (*Graph, error) {
	// Work around a bug in ONNX Runtime 1.31 by giving each operator its own int8 weights and zero point. With the
	// option x64quantprecision, the runtime converts shared weights once per operator, and the converted tensors get
	// clashing names. A graph that gets the fast kernels runs without that option, and may keep sharing its weights.
	fastInt8 := onnx.Int8CannotSaturate(graph, info.File)
	if !fastInt8 {
		var err error
		if graph, err = onnx.UnshareWeights(graph, info.File); err != nil {
			return nil, fmt.Errorf("%w: %w", inspection.ErrInvalid, err)
		}
	}
	graph, images, err := m.Adapt(graph, info.File)
	if err != nil {
		return nil, err
	}
	signature := newSignature(m, info, images)
	return &Graph{
		Signature: signature,
		Bytes:     castOutputs(graph, signature.Outputs),
		Info:      info,
		FastInt8:  fastInt8,
	}, nil
}
