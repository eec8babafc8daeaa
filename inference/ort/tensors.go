package ort

import (
	"fmt"
	"syscall"
	"unsafe"

	onnx "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/openvino"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// tensors is the memory of one batch. It is allocated outside the Go heap, because ONNX Runtime keeps pointers to it
// between runs.
type tensors struct {
	session *Session
	network network
	size    int
	memory  [][]byte
	slabs   [][]byte
	inputs  []onnx.Value
	// fixed contains the preallocated output tensors. A nil element makes ONNX Runtime allocate that tensor each time
	// the model runs.
	fixed   []onnx.Value
	owned   []onnx.Value // outputs that the runtime allocated in the last run
	outputs []decode.Output
	// compiled takes the place of network if OpenVINO runs the graph.
	compiled *compiledGraph
	// bound describes the inputs and the preallocated outputs to OpenVINO.
	bound []openvino.Tensor
	// usedBytes is what these tensors contribute to Session.usedTensorBytes.
	usedBytes int64
}

var _ backend.Batch = (*tensors)(nil)

// newTensors allocates a batch's inputs, and those outputs whose shapes are known.
func newTensors(s *Session, size int, shapes []onnx.Shape) (*tensors, error) {
	t := &tensors{
		session:  s,
		network:  s.networks[s.networkKey(size)],
		compiled: s.compiled[size],
		size:     size,
		fixed:    make([]onnx.Value, len(s.outputs)),
		outputs:  make([]decode.Output, len(s.outputs)),
	}
	err := t.addInputs()
	if err == nil && t.compiled != nil {
		err = t.addCompiledOutputs()
		shapes = nil
	}
	if err != nil {
		t.destroy()
		return nil, err
	}
	for i, shape := range shapes {
		if shape == nil {
			continue
		}
		b, err := t.alloc(int(shape.FlattenedSize()) * 4)
		if err == nil {
			t.fixed[i], err = onnx.NewTensor(shape, asFloats(b))
		}
		if err != nil {
			t.destroy()
			return nil, fmt.Errorf("output %q %v: %w", s.outputs[i], shape, err)
		}
	}
	return t, nil
}

func (t *tensors) addInputs() error {
	for i, in := range t.session.manifest.Inputs {
		if err := t.addInput(in, t.session.images[i]); err != nil {
			return err
		}
	}
	for _, k := range t.session.manifest.Constants {
		if err := t.addConstant(k); err != nil {
			return err
		}
	}
	return nil
}

func (t *tensors) addInput(in models.Input, nameInGraph string) error {
	n := int64(t.size)
	c := int64(in.Channels())
	h := int64(in.Height)
	w := int64(in.Width)
	shape := onnx.NewShape(n, c, h, w)
	if in.Layout == models.NHWC {
		shape = onnx.NewShape(n, h, w, c)
	}
	if t.session.ranks[in.Name] == 3 { // the input has no batch axis
		shape = shape[1:]
	}
	bytes := int(shape.FlattenedSize())
	if in.Type != models.Uint8 {
		bytes *= 4
	}
	b, err := t.alloc(bytes)
	if err != nil {
		return err
	}
	var v onnx.Value
	if in.Type == models.Uint8 {
		v, err = onnx.NewTensor(shape, b)
	} else {
		v, err = onnx.NewTensor(shape, asFloats(b))
	}
	if err != nil {
		return fmt.Errorf("input %q %v: %w", in.Name, shape, err)
	}
	t.slabs = append(t.slabs, b)
	t.bound = append(t.bound, openvino.Tensor{Name: nameInGraph, Type: openVINOType(in.Type), Shape: shape, Data: b})
	t.inputs = append(t.inputs, v)
	return nil
}

// alloc returns n zero bytes. It uses mmap, so that tensors which are never written take no physical memory.
func (t *tensors) alloc(n int) ([]byte, error) {
	p, err := syscall.Mmap(-1, 0, n, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_ANON)
	if err != nil {
		return nil, fmt.Errorf("%w: no memory for a tensor of %d bytes", inspection.ErrOverloaded, n)
	}
	t.memory = append(t.memory, p)
	return p, nil
}

// markUsed counts the tensors in Session.Memory from now on.
func (t *tensors) markUsed() {
	if t.usedBytes > 0 {
		return
	}
	for _, p := range t.memory {
		t.usedBytes += int64(len(p))
	}
	t.session.usedTensorBytes.Add(t.usedBytes)
}

func asFloats(b []byte) []float32 {
	return unsafe.Slice((*float32)(unsafe.Pointer(unsafe.SliceData(b))), len(b)/4)
}

// Inputs implements backend.Batch.
func (t *tensors) Inputs() [][]byte { return t.slabs }

// Run implements backend.Batch.
func (t *tensors) Run() ([]decode.Output, error) {
	if t.compiled != nil {
		return t.runCompiled(t.compiled)
	}
	return t.run(t.network)
}

// parallelTensors is a batch that can be run either on one thread or on several. Both kinds of run use the same memory.
type parallelTensors struct{ *tensors }

var _ backend.ParallelBatch = parallelTensors{}

// RunParallel implements backend.ParallelBatch.
func (t parallelTensors) RunParallel() ([]decode.Output, error) {
	if t.compiled != nil {
		return t.runCompiled(t.session.compiledParallel)
	}
	restore := t.session.affinity.pinCaller()
	defer restore()
	return t.run(t.session.parallel)
}

func (t *tensors) run(network network) ([]decode.Output, error) {
	t.dropOwned()
	values := make([]onnx.Value, len(t.fixed))
	copy(values, t.fixed)
	err := t.session.target.markLost(network.run(t.size, t.inputs, values))
	for i, v := range values {
		// The Go binding cannot represent a scalar output, and returns a nil tensor instead.
		if scalar, ok := v.(*onnx.Tensor[float32]); ok && scalar == nil {
			err = t.session.manifest.ScalarOutputError(t.session.outputs[i])
			continue
		}
		if v != nil && t.fixed[i] == nil {
			t.owned = append(t.owned, v)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("run batch of %d on %s: %w", t.size, t.session.target.ID, err)
	}
	for i, v := range values {
		floats, ok := v.(*onnx.Tensor[float32])
		if !ok {
			return nil, fmt.Errorf("%w: output %q is not a float32 tensor",
				inspection.ErrModelOutput, t.session.outputs[i])
		}
		t.outputs[i] = decode.Output{
			Name:        t.session.outputs[i],
			Shape:       floats.GetShape(),
			Data:        floats.GetData(),
			DynamicRows: t.session.dynamic[t.session.outputs[i]],
		}
	}
	return t.outputs, nil
}

// fixedShapes returns the output shapes of the last run, so that later runs can use preallocated memory. The entry is
// nil for an output whose shape can vary, or differs from the shape in the model file. ONNX Runtime would reject
// preallocated memory for such an output.
func (t *tensors) fixedShapes() []onnx.Shape {
	shapes := make([]onnx.Shape, len(t.outputs))
	for i, o := range t.outputs {
		mayVary := t.session.dynamic[o.Name] || !shapeMatches(t.session.declared[o.Name], o.Shape)
		if mayVary || onnx.Shape(o.Shape).FlattenedSize() <= 0 {
			continue
		}
		shapes[i] = o.Shape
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

func (t *tensors) dropOwned() {
	for _, v := range t.owned {
		_ = v.Destroy()
	}
	t.owned = t.owned[:0]
}

// Release implements backend.Batch.
func (t *tensors) Release() {
	t.dropOwned()
	t.session.endLease(t)
}

// destroy frees the tensors, and then the memory that they point to.
func (t *tensors) destroy() {
	t.dropOwned()
	for _, v := range append(t.inputs, t.fixed...) {
		if v != nil {
			_ = v.Destroy()
		}
	}
	for _, p := range t.memory {
		_ = syscall.Munmap(p)
	}
	t.session.usedTensorBytes.Add(-t.usedBytes)
	t.usedBytes = 0
	t.inputs = nil
	t.bound = nil
	t.fixed = nil
	t.memory = nil
	t.slabs = nil
	t.outputs = nil
}
