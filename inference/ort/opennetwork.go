package ort

import (
	"fmt"
	"slices"

	onnx "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

var _ inspection.NetworkRuntime = Library{}

// OpenNetwork implements inspection.NetworkRuntime, on the CPU.
func (Library) OpenNetwork(graph []byte) (inspection.Network, map[string]string, error) {
	file, err := models.ReadSelfContained(graph)
	if err != nil {
		return nil, nil, err
	}
	info := models.InfoOf(file)
	if len(info.Inputs) != 1 || len(info.Outputs) != 1 {
		return nil, nil, fmt.Errorf("the graph has %d inputs and %d outputs, and not one of each",
			len(info.Inputs), len(info.Outputs))
	}
	inputs := []string{info.Inputs[0].Name}
	outputs := []string{info.Outputs[0].Name}
	session, err := processor.loadStage(stage{bytes: graph, inputs: inputs, outputs: outputs}, runSettings{threads: 1})
	if err != nil {
		return nil, nil, err
	}
	return func(input []float32, shape ...int64) ([]float32, []int64, error) {
		in, err := onnx.NewTensor(shape, input)
		if err != nil {
			return nil, nil, err
		}
		defer func() { _ = in.Destroy() }()
		outs := []onnx.Value{nil}
		if err := session.Run([]onnx.Value{in}, outs); err != nil {
			return nil, nil, err
		}
		defer func() { _ = outs[0].Destroy() }()
		out, ok := outs[0].(*onnx.Tensor[float32])
		if !ok {
			return nil, nil, fmt.Errorf("output %s is not float32", outputs[0])
		}
		return slices.Clone(out.GetData()), out.GetShape(), nil
	}, file.Metadata, nil
}
