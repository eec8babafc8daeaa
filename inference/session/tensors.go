package session

import (
	"fmt"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
)

// tensors is one batch: its memory, and the binding of that memory to the session's network.
type tensors struct {
	Buffers
	session *Session
	binding Binding
	slabs   [][]byte // slabs has the memory of the image inputs.
	outputs []decode.Output
	// usedBytes is what these tensors contribute to Session.usedTensorBytes.
	usedBytes int64
}

var _ backend.Batch = (*tensors)(nil)

// newTensors allocates a batch's inputs, and those outputs whose shapes are known.
func newTensors(s *Session, size int, shapes [][]int64) (*tensors, error) {
	t := &tensors{Buffers: Buffers{Size: size}, session: s}
	err := t.allocInputs(s.signature)
	if err == nil {
		t.binding, err = s.network.Bind(&t.Buffers, shapes)
	}
	if err != nil {
		t.Buffers.free()
		return nil, err
	}
	for _, in := range t.Buffers.Inputs[:len(s.signature.Manifest.Inputs)] {
		t.slabs = append(t.slabs, in.Data)
	}
	for _, o := range s.signature.Outputs {
		t.outputs = append(t.outputs, decode.Output{Name: o.Name, DynamicRows: o.dynamic})
	}
	return t, nil
}

// markUsed counts the tensors in Session.Memory from now on.
func (t *tensors) markUsed() {
	if t.usedBytes == 0 {
		t.usedBytes = t.bytes()
		t.session.usedTensorBytes.Add(t.usedBytes)
	}
}

// Inputs implements backend.Batch.
func (t *tensors) Inputs() [][]byte { return t.slabs }

// Run implements backend.Batch.
func (t *tensors) Run() ([]decode.Output, error) { return t.run(false) }

// parallelTensors is a batch that can be run either on one thread or on several. Both kinds of run use the same memory.
type parallelTensors struct{ *tensors }

var _ backend.ParallelBatch = parallelTensors{}

// RunParallel implements backend.ParallelBatch.
func (t parallelTensors) RunParallel() ([]decode.Output, error) { return t.run(true) }

func (t *tensors) run(parallel bool) ([]decode.Output, error) {
	if err := t.binding.Run(t.outputs, parallel); err != nil {
		return nil, fmt.Errorf("run batch of %d on %s: %w", t.Size, t.session.device, err)
	}
	return t.outputs, nil
}

// fixedShapes returns the output shapes of the last run, so that later runs can use preallocated memory. The entry is
// nil for an output whose shape can vary, or differs from the shape in the model file. ONNX Runtime would reject
// preallocated memory for such an output. If isStatic is set, no shape can vary, whatever the file declares.
func (t *tensors) fixedShapes(isStatic bool) [][]int64 {
	shapes := make([][]int64, len(t.outputs))
	for i, o := range t.session.signature.Outputs {
		seen := t.outputs[i].Shape
		fits := shapeMatches(o.declared, seen) || o.declared == nil
		if (isStatic || !o.dynamic) && fits && Elements(seen) > 0 {
			shapes[i] = seen
		}
	}
	return shapes
}

// shapeMatches reports whether an actual shape satisfies a declared one.
func shapeMatches(declared, seen []int64) bool {
	if len(declared) != len(seen) {
		return false
	}
	for i, n := range declared {
		if n > 0 && n != seen[i] {
			return false
		}
	}
	return true
}

// Release implements backend.Batch.
func (t *tensors) Release() {
	t.binding.Release()
	t.session.endLease(t)
}

// destroy frees the binding, and then the memory that the binding points to.
func (t *tensors) destroy() {
	t.binding.Close()
	t.Buffers.free()
	t.session.usedTensorBytes.Add(-t.usedBytes)
	t.usedBytes = 0
	t.slabs = nil
	t.outputs = nil
}
