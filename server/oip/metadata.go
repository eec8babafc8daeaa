package oip

import (
	"github.com/assay-vision/assay/inspection"
	inferencepb "github.com/assay-vision/assay/proto/inference"
)

const platform = "onnxruntime_onnx"

func describe(tensors ...inspection.Tensor) (list []*inferencepb.TensorMetadata) {
	for _, t := range tensors {
		list = append(list, &inferencepb.TensorMetadata{Name: t.Name, Datatype: t.Type, Shape: t.Shape})
	}
	return list
}

// Metadata describes a model. encoding/json gives its REST form.
func Metadata(s inspection.Signature) *inferencepb.ModelMetadataResponse {
	return &inferencepb.ModelMetadataResponse{
		Name: s.Model.Name, Versions: []string{s.Model.Version}, Platform: platform,
		Inputs: describe(s.Inputs...), Outputs: describe(s.Outputs...),
	}
}

// Config describes a model as Triton does.
func Config(s inspection.Signature) *inferencepb.ModelConfig {
	c := &inferencepb.ModelConfig{Name: s.Model.Name, Platform: platform, MaxBatchSize: int32(s.MaxBatch)} //nolint:gosec // small
	dataType := func(t inspection.Tensor) inferencepb.DataType {
		return inferencepb.DataType(inferencepb.DataType_value["TYPE_"+t.Type])
	}
	for _, t := range s.Inputs {
		c.Input = append(c.Input, &inferencepb.ModelInput{Name: t.Name, DataType: dataType(t), Dims: dims(s, t)})
	}
	for _, t := range s.Outputs {
		c.Output = append(c.Output, &inferencepb.ModelOutput{Name: t.Name, DataType: dataType(t), Dims: dims(s, t)})
	}
	return c
}

// ConfigJSON is Config for REST. Clients want types as names and dims as numbers, which no protobuf encoder gives.
func ConfigJSON(s inspection.Signature) map[string]any {
	list := func(tensors []inspection.Tensor) (out []map[string]any) {
		for _, t := range tensors {
			out = append(out, map[string]any{"name": t.Name, "data_type": "TYPE_" + t.Type, "dims": dims(s, t)})
		}
		return out
	}
	return map[string]any{
		"name": s.Model.Name, "platform": platform, "max_batch_size": s.MaxBatch,
		"input": list(s.Inputs), "output": list(s.Outputs),
	}
}

// dims is a shape without the batch axis, if the model has one.
func dims(s inspection.Signature, t inspection.Tensor) []int64 { return t.Shape[min(s.MaxBatch, 1):] }
