package ort

import (
	"fmt"
	"slices"

	onnx "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
	graphs "github.com/assay-vision/assay/models/onnx"
)

// Graph runs an ONNX graph that this process has built, on the CPU and with the same kernels as a session. Unlike a
// session, it is not hashed, checked against a manifest or warmed up, so it loads much faster. It is safe for
// concurrent use, and each run stays on its caller's thread.
type Graph struct {
	session *onnx.DynamicAdvancedSession
	input   graphs.Tensor
	outputs []graphs.Tensor
}

// LoadGraph loads a graph that has one input of uint8 or float32, and outputs of float32. The first axis of each must
// be the batch axis, and the other axes must have fixed sizes. The caller must close the Graph.
func (Library) LoadGraph(file []byte) (*Graph, error) {
	m, err := models.ReadSelfContained(file)
	if err != nil {
		return nil, err
	}
	if len(m.Inputs) != 1 {
		return nil, fmt.Errorf("%w: the graph has %d inputs, and not one", inspection.ErrInvalid, len(m.Inputs))
	}
	settings := runSettings{threads: 1, fastInt8: graphs.Int8CannotSaturate(file, m)}
	if !settings.fastInt8 { // The exact kernels need the workaround that session.ReadGraph applies.
		if file, err = graphs.UnshareWeights(file, m); err != nil {
			return nil, err
		}
	}
	whole := stage{bytes: file, inputs: namesOf(m.Inputs), outputs: namesOf(m.Outputs)}
	session, err := processor.loadStage(whole, settings)
	if err != nil {
		return nil, fmt.Errorf("%w: ONNX Runtime cannot run the graph: %w", inspection.ErrInvalid, err)
	}
	return &Graph{session: session, input: m.Inputs[0], outputs: m.Outputs}, nil
}

// Run runs the graph on the bytes of one sample, and returns the outputs in the graph's order. To reuse the memory of
// an earlier result, pass that result as `outputs`. Otherwise pass nil.
func (g *Graph) Run(input []byte, outputs []decode.Output) ([]decode.Output, error) {
	ofOneSample := func(t graphs.Tensor) onnx.Shape { return slices.Concat([]int64{1}, t.Shape[1:]) }
	kind := onnx.TensorElementDataType(onnx.TensorElementDataTypeFloat)
	if g.input.Type == string(models.Uint8) {
		kind = onnx.TensorElementDataTypeUint8
	}
	in, err := onnx.NewCustomDataTensor(ofOneSample(g.input), input, kind)
	if err != nil {
		return nil, err
	}
	values := []onnx.Value{in}
	defer func() {
		for _, v := range values {
			_ = v.Destroy()
		}
	}()
	for k, t := range g.outputs {
		shape := ofOneSample(t)
		if k == len(outputs) {
			data := make([]float32, shape.FlattenedSize())
			outputs = append(outputs, decode.Output{Name: t.Name, Shape: shape, Data: data})
		}
		out, err := onnx.NewTensor(shape, outputs[k].Data)
		if err != nil {
			return nil, err
		}
		values = append(values, out)
	}
	return outputs, g.session.Run(values[:1], values[1:])
}

// Close frees the graph. No run may be in progress.
func (g *Graph) Close() error { return g.session.Destroy() }
