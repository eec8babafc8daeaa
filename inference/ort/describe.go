package ort

import (
	"fmt"

	onnx "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// Describe asks ONNX Runtime for the graph's inputs and outputs.
func Describe(graph []byte) (models.GraphInfo, error) {
	inputs, outputs, err := onnx.GetInputOutputInfoWithONNXData(graph)
	if err != nil {
		return models.GraphInfo{}, fmt.Errorf(
			"%w: ONNX Runtime cannot read the graph: %w: it is damaged, or needs a newer library",
			inspection.ErrInvalid, err,
		)
	}
	return models.GraphInfo{Inputs: tensorInfos(inputs), Outputs: tensorInfos(outputs)}, nil
}

func tensorInfos(all []onnx.InputOutputInfo) []models.TensorInfo {
	out := make([]models.TensorInfo, len(all))
	for i, t := range all {
		out[i] = models.TensorInfo{
			Name:  t.Name,
			Type:  typeName(t),
			Shape: t.Dimensions,
		}
	}
	return out
}

func typeName(t onnx.InputOutputInfo) string {
	if t.OrtValueType != onnx.ONNXTypeTensor {
		return t.OrtValueType.String()
	}
	switch t.DataType {
	case onnx.TensorElementDataTypeFloat:
		return "float32"
	case onnx.TensorElementDataTypeUint8:
		return "uint8"
	case onnx.TensorElementDataTypeInt8:
		return "int8"
	case onnx.TensorElementDataTypeInt32:
		return "int32"
	case onnx.TensorElementDataTypeInt64:
		return "int64"
	case onnx.TensorElementDataTypeFloat16:
		return "float16"
	case onnx.TensorElementDataTypeDouble:
		return "float64"
	case onnx.TensorElementDataTypeBool:
		return "bool"
	}
	return t.DataType.String()
}
