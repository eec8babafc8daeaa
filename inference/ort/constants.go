package ort

import (
	"encoding/binary"
	"fmt"
	"math"

	onnx "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inference/openvino"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// addConstant adds an input tensor whose values never change. If the graph declares two axes for this input, the values
// are repeated for each sample of the batch.
func (t *tensors) addConstant(k models.Constant) error {
	times := 1
	shape := onnx.NewShape(int64(len(k.Values)))
	if t.session.ranks[k.Name] == 2 {
		times = t.size
		shape = onnx.NewShape(int64(t.size), int64(len(k.Values)))
	}
	elem, values, err := encodeConstant(k)
	if err != nil {
		return err
	}
	b, err := t.alloc(times * len(values))
	if err != nil {
		return err
	}
	for i := range times {
		copy(b[i*len(values):], values)
	}
	v, err := onnx.NewCustomDataTensor(shape, b, elem)
	if err != nil {
		return fmt.Errorf("constant %q %v: %w", k.Name, shape, err)
	}
	t.inputs = append(t.inputs, v)
	t.bound = append(t.bound, openvino.Tensor{Name: k.Name, Type: openVINOType(k.Type), Shape: shape, Data: b})
	return nil
}

// encodeConstant returns a constant's element type and its values in native byte order.
func encodeConstant(k models.Constant) (elem onnx.TensorElementDataType, b []byte, err error) {
	e := binary.NativeEndian
	for _, v := range k.Values {
		switch k.Type {
		case models.Float32:
			elem = onnx.TensorElementDataTypeFloat
			b = e.AppendUint32(b, math.Float32bits(float32(v)))
		case models.Float64:
			elem = onnx.TensorElementDataTypeDouble
			b = e.AppendUint64(b, math.Float64bits(v))
		case models.Int64:
			elem = onnx.TensorElementDataTypeInt64
			b = e.AppendUint64(b, uint64(int64(v)))
		case models.Int32:
			elem = onnx.TensorElementDataTypeInt32
			b = e.AppendUint32(b, uint32(int32(v)))
		case models.Uint8:
			elem = onnx.TensorElementDataTypeUint8
			b = append(b, uint8(v))
		case models.Bool:
			elem = onnx.TensorElementDataTypeBool
			b = append(b, uint8(v))
		default:
			return 0, nil, fmt.Errorf("%w: constant %q: no values of type %q can be fed",
				inspection.ErrInvalid, k.Name, k.Type)
		}
	}
	return elem, b, nil
}
