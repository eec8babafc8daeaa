package ort

import (
	"fmt"
	"slices"

	onnx "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/session"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// binding implements session.Binding. Its tensors only point to the batch's memory.
type binding struct {
	network *network
	size    int
	inputs  []onnx.Value
	// fixed contains the preallocated output tensors. A nil element makes ONNX Runtime allocate that tensor each time
	// the model runs.
	fixed []onnx.Value
	owned []onnx.Value // outputs that the runtime allocated in the last run
}

var elementTypes = map[models.TensorType]onnx.TensorElementDataType{
	models.Bool:    onnx.TensorElementDataTypeBool,
	models.Float32: onnx.TensorElementDataTypeFloat,
	models.Float64: onnx.TensorElementDataTypeDouble,
	models.Int32:   onnx.TensorElementDataTypeInt32,
	models.Int64:   onnx.TensorElementDataTypeInt64,
	models.Uint8:   onnx.TensorElementDataTypeUint8,
}

// Bind implements session.Network.
func (n *network) Bind(memory *session.Buffers, shapes [][]int64) (session.Binding, error) {
	b := &binding{network: n, size: memory.Size, fixed: make([]onnx.Value, len(n.signature.Outputs))}
	for _, in := range memory.Inputs {
		v, err := onnx.NewCustomDataTensor(in.Shape, in.Data, elementTypes[in.Type])
		if err != nil {
			b.Close()
			return nil, fmt.Errorf("input %q %v: %w", in.Name, in.Shape, err)
		}
		b.inputs = append(b.inputs, v)
	}
	for i, shape := range shapes {
		if shape == nil {
			continue
		}
		var v onnx.Value
		data, err := memory.Alloc(4 * session.Elements(shape))
		if err == nil {
			v, err = onnx.NewTensor(shape, session.Floats(data))
		}
		if err != nil {
			b.Close()
			return nil, fmt.Errorf("output %q %v: %w", n.signature.Outputs[i].Name, shape, err)
		}
		b.fixed[i] = v
	}
	return b, nil
}

// Run implements session.Binding.
func (b *binding) Run(outputs []decode.Output, parallel bool) error {
	stages := b.network.single
	if parallel {
		stages = b.network.parallel
		restore := b.network.affinity.pinCaller()
		defer restore()
	}
	b.Release()
	values := slices.Clone(b.fixed)
	err := b.network.target.markLost(stages.run(b.size, b.inputs, values))
	for i, v := range values {
		// The Go binding cannot represent a scalar output, and returns a nil tensor instead.
		if scalar, ok := v.(*onnx.Tensor[float32]); ok && scalar == nil {
			err = b.network.signature.Manifest.ScalarOutputError(outputs[i].Name)
			continue
		}
		if v != nil && b.fixed[i] == nil {
			b.owned = append(b.owned, v)
		}
	}
	if err != nil {
		return err
	}
	for i, v := range values {
		floats, ok := v.(*onnx.Tensor[float32])
		if !ok {
			return fmt.Errorf("%w: output %q is not a float32 tensor", inspection.ErrModelOutput, outputs[i].Name)
		}
		outputs[i].Shape = floats.GetShape()
		outputs[i].Data = floats.GetData()
	}
	return nil
}

// Release implements session.Binding.
func (b *binding) Release() {
	for _, v := range b.owned {
		_ = v.Destroy()
	}
	b.owned = b.owned[:0]
}

// Close implements session.Binding.
func (b *binding) Close() {
	b.Release()
	for _, v := range slices.Concat(b.inputs, b.fixed) {
		if v != nil {
			_ = v.Destroy()
		}
	}
	b.inputs = nil
	b.fixed = nil
}
