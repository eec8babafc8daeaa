package openvino

// #include "api.h"
import "C"

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"unsafe"
)

// Type is the type of a tensor's elements.
type Type int

// The types have their numbers in ov_element_type_e.
const (
	Bool    Type = 1
	Float32 Type = 4
	Float64 Type = 5
	Int32   Type = 9
	Int64   Type = 10
	Uint8   Type = 16
)

// Tensor is an input or output of a graph.
type Tensor struct {
	Name  string
	Type  Type
	Shape []int64
	// Data must lie outside the Go heap, because a Request keeps its address until the next run.
	Data []byte
}

// Model is a graph that OpenVINO has read.
type Model struct {
	core   *Core
	handle unsafe.Pointer
	bytes  int64
}

// Read reads an ONNX file, and fixes the shapes of its inputs, because a dynamic input is slower. It uses only the
// inputs' names and shapes. The caller must close the Model, but may do so before it closes the requests.
func (c *Core) Read(graph []byte, inputs []Tensor) (*Model, error) {
	if len(graph) == 0 || len(inputs) == 0 {
		return nil, errors.New("the graph is empty, or has no input")
	}
	var handle unsafe.Pointer
	status := C.assay_ov_core_read_model_from_memory_buffer(
		c.api, c.handle, unsafe.Pointer(&graph[0]), C.size_t(len(graph)), nil, &handle)
	if err := c.check(status); err != nil {
		return nil, err
	}
	m := &Model{core: c, handle: handle, bytes: int64(len(graph))}
	if err := m.reshape(inputs); err != nil {
		m.Close()
		return nil, err
	}
	return m, nil
}

func (m *Model) reshape(inputs []Tensor) error {
	var names cStrings
	defer names.free()
	var pinned runtime.Pinner
	defer pinned.Unpin()
	exactly := func(n int64) C.ov_dimension { return C.ov_dimension{min: C.int64_t(n), max: C.int64_t(n)} }
	var shapes []C.ov_partial_shape
	for _, in := range inputs {
		names.add(in.Name)
		dims := make([]C.ov_dimension, len(in.Shape))
		for i, n := range in.Shape {
			dims[i] = exactly(n)
		}
		pinned.Pin(unsafe.SliceData(dims))
		shapes = append(shapes, C.ov_partial_shape{rank: exactly(int64(len(dims))), dims: unsafe.SliceData(dims)})
	}
	return m.core.check(C.assay_ov_model_reshape(m.core.api, m.handle, &names[0], &shapes[0], C.size_t(len(shapes))))
}

// Close frees the model.
func (m *Model) Close() { C.assay_ov_model_free(m.core.api, m.handle) }

// Request is a compiled copy of a model. It runs one batch at a time, and is not safe for concurrent use.
//
// The requests of one compiled model would share its streams, and OpenVINO assigns streams to threads in the order in
// which it first sees them. Two workers could thus get the same stream, and wait for each other.
type Request struct {
	// Bytes estimates the request's main memory: its weights and the tensors between its operators.
	Bytes int64

	core             *Core
	compiled, handle unsafe.Pointer
}

// Compile compiles the model for a device, with properties such as NUM_STREAMS. The caller must close the Request.
func (m *Model) Compile(device string, properties map[string]string) (*Request, error) {
	c := m.core
	var texts cStrings
	defer texts.free()
	var list []C.ov_property
	for key, value := range properties {
		list = append(list, C.ov_property{key: texts.add(key), value: texts.add(value)})
	}
	before := int64(C.assay_heap_bytes())
	var compiled, handle unsafe.Pointer
	status := C.assay_ov_core_compile_model_props(
		c.api, c.handle, m.handle, texts.add(device), C.size_t(len(list)), unsafe.SliceData(list), &compiled)
	if err := c.check(status); err != nil {
		return nil, err
	}
	if err := c.check(C.assay_ov_compiled_model_create_infer_request(c.api, compiled, &handle)); err != nil {
		C.assay_ov_compiled_model_free(c.api, compiled)
		return nil, err
	}
	// OpenVINO does not report its memory. Other threads also change the heap, so the file's size is the lower bound.
	grown := int64(C.assay_heap_bytes()) - before
	return &Request{Bytes: max(grown, m.bytes), core: c, compiled: compiled, handle: handle}, nil
}

// FixedShape returns the shape of an output, or nil if the shape can vary between runs.
func (r *Request) FixedShape(output string) ([]int64, error) {
	c := r.core
	var texts cStrings
	defer texts.free()
	var port unsafe.Pointer
	if err := c.check(
		C.assay_ov_compiled_model_output_by_name(c.api, r.compiled, texts.add(output), &port),
	); err != nil {
		return nil, err
	}
	defer C.assay_ov_output_const_port_free(c.api, port)
	var shape C.ov_shape
	if C.assay_ov_const_port_get_shape(c.api, port, &shape) != 0 {
		return nil, nil
	}
	return c.takeShape(&shape), nil
}

// takeShape copies a shape, and frees the original.
func (c *Core) takeShape(shape *C.ov_shape) []int64 {
	defer C.assay_ov_shape_free(c.api, shape)
	return slices.Clone(unsafe.Slice((*int64)(unsafe.Pointer(shape.dims)), shape.rank))
}

// Run runs the graph on the calling thread, and on as many others as the properties allow. OpenVINO reads and writes
// the tensors in place. They must be all inputs, and in each run the same outputs.
func (r *Request) Run(tensors []Tensor) error {
	for _, t := range tensors {
		if err := r.bind(t); err != nil {
			return fmt.Errorf("tensor %q: %w", t.Name, err)
		}
	}
	return r.core.check(C.assay_ov_infer_request_infer(r.core.api, r.handle))
}

func (r *Request) bind(t Tensor) error {
	c := r.core
	var texts cStrings
	defer texts.free()
	var pinned runtime.Pinner
	defer pinned.Unpin()
	dims := unsafe.SliceData(t.Shape)
	pinned.Pin(dims)
	shape := C.ov_shape{rank: C.int64_t(len(t.Shape)), dims: (*C.int64_t)(unsafe.Pointer(dims))}
	var tensor unsafe.Pointer
	status := C.assay_ov_tensor_create_from_host_ptr(c.api, C.int(t.Type), shape, unsafe.Pointer(&t.Data[0]), &tensor)
	if err := c.check(status); err != nil {
		return err
	}
	defer C.assay_ov_tensor_free(c.api, tensor)
	return c.check(C.assay_ov_infer_request_set_tensor(c.api, r.handle, texts.add(t.Name), tensor))
}

// AppendOutput appends an output of the last run to `to`, and also returns its shape. The output must be float32.
func (r *Request) AppendOutput(to []float32, name string) (values []float32, shape []int64, _ error) {
	c := r.core
	var texts cStrings
	defer texts.free()
	var tensor, data unsafe.Pointer
	if err := c.check(C.assay_ov_infer_request_get_tensor(c.api, r.handle, texts.add(name), &tensor)); err != nil {
		return nil, nil, err
	}
	defer C.assay_ov_tensor_free(c.api, tensor)
	var kind C.int
	if C.assay_ov_tensor_get_element_type(c.api, tensor, &kind) != 0 || Type(kind) != Float32 {
		return nil, nil, fmt.Errorf("output %q is not float32", name)
	}
	var found C.ov_shape
	if err := c.check(C.assay_ov_tensor_get_shape(c.api, tensor, &found)); err != nil {
		return nil, nil, err
	}
	shape = c.takeShape(&found)
	n := int64(1)
	for _, side := range shape {
		n *= side
	}
	if n == 0 {
		return to, shape, nil
	}
	if err := c.check(C.assay_ov_tensor_data(c.api, tensor, &data)); err != nil {
		return nil, nil, err
	}
	return append(to, unsafe.Slice((*float32)(data), n)...), shape, nil
}

// Close frees the request and its compiled model. No run may be in progress.
func (r *Request) Close() {
	C.assay_ov_infer_request_free(r.core.api, r.handle)
	C.assay_ov_compiled_model_free(r.core.api, r.compiled)
}
