package ort

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/openvino"
	"github.com/assay-vision/assay/models"
)

// compiledGraph is OpenVINO's counterpart of a network: a graph that was compiled for one batch size. It has one request
// for each run that may be in progress.
type compiledGraph struct {
	// outputs lists the session's outputs in their order, without memory. A shape is nil if it can vary between runs.
	outputs []openvino.Tensor
	all     []*openvino.Request

	mu    sync.Mutex
	freed *sync.Cond
	// idle is a stack, so that a lone frame gets the request whose weights are still in the processor's cache.
	idle []*openvino.Request
}

// compile compiles the session's graph for a batch size. Each of the requests uses the given number of threads.
func (s *Session) compile(size, requests, threads int) (*compiledGraph, error) {
	example := &tensors{session: s, size: size}
	defer example.destroy()
	if err := example.addInputs(); err != nil {
		return nil, err
	}
	model, err := s.target.openVINO.Read(s.graph.bytes, example.bound)
	if err != nil {
		return nil, err
	}
	defer model.Close()
	g := &compiledGraph{}
	g.freed = sync.NewCond(&g.mu)
	for range requests {
		r, err := model.Compile(s.target.selector, s.target.openVINOProperties(threads))
		if err != nil {
			g.destroy()
			return nil, s.target.markLost(err)
		}
		g.all = append(g.all, r)
	}
	g.idle = slices.Clone(g.all)
	for _, name := range s.outputs {
		out := openvino.Tensor{Name: s.graph.float32Name(name), Type: openvino.Float32}
		if out.Shape, err = g.all[0].FixedShape(out.Name); err != nil {
			g.destroy()
			return nil, err
		}
		g.outputs = append(g.outputs, out)
	}
	return g, nil
}

// openVINOProperties returns the properties with which a graph is compiled for this device.
func (t target) openVINOProperties(threads int) map[string]string {
	switch t.selector[:3] {
	case "NPU": // An NPU has only float16.
		return nil
	case "GPU":
		return map[string]map[string]string{
			"ACCURACY": {"EXECUTION_MODE_HINT": "ACCURACY"},
			"FP32":     {"INFERENCE_PRECISION_HINT": "f32"},
			"FP16":     {"INFERENCE_PRECISION_HINT": "f16"},
		}[t.options["precision"]]
	}
	properties := map[string]string{
		// By default, OpenVINO takes bfloat16 on x86 and float16 on Arm wherever it can, and rounds the inputs of some
		// matrix products to int8.
		"INFERENCE_PRECISION_HINT":        "f32",
		"DYNAMIC_QUANTIZATION_GROUP_SIZE": "0",
		// Without a stream, OpenVINO starts no threads, and the engine's worker does the work.
		"NUM_STREAMS":           "0",
		"INFERENCE_NUM_THREADS": "1",
		"ENABLE_CPU_PINNING":    "NO",
	}
	if t.precision == models.PrecisionBFloat16 {
		properties["INFERENCE_PRECISION_HINT"] = "bf16"
	}
	if limit, err := strconv.Atoi(t.options["num_of_threads"]); err == nil {
		threads = min(threads, limit)
	}
	if threads > 1 {
		properties["NUM_STREAMS"] = "1"
		properties["INFERENCE_NUM_THREADS"] = strconv.Itoa(threads)
		properties["ENABLE_HYPER_THREADING"] = "YES" // The engine counts logical processors.
	}
	return properties
}

// bytes estimates the memory of all requests. A nil graph has none.
func (g *compiledGraph) bytes() (n int64) {
	if g == nil {
		return 0
	}
	for _, r := range g.all {
		n += r.Bytes
	}
	return n
}

// take waits for an idle request, and returns it for exclusive use until put.
func (g *compiledGraph) take() *openvino.Request {
	g.mu.Lock()
	defer g.mu.Unlock()
	for len(g.idle) == 0 {
		g.freed.Wait()
	}
	r := g.idle[len(g.idle)-1]
	g.idle = g.idle[:len(g.idle)-1]
	return r
}

func (g *compiledGraph) put(r *openvino.Request) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.idle = append(g.idle, r)
	g.freed.Signal()
}

// rotate makes the next run use the request that has been idle for longest, so that a warm-up can reach all of them.
func (g *compiledGraph) rotate() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.idle) > 1 {
		g.idle = append(g.idle[1:], g.idle[0])
	}
}

// destroy frees the requests. It does nothing for a nil graph.
func (g *compiledGraph) destroy() {
	if g == nil {
		return
	}
	for _, r := range g.all {
		r.Close()
	}
}

// addCompiledOutputs allocates the outputs whose shapes are fixed, so that OpenVINO writes them in place.
func (t *tensors) addCompiledOutputs() error {
	for i, out := range t.compiled.outputs {
		name := t.session.outputs[i]
		t.outputs[i] = decode.Output{Name: name, DynamicRows: t.session.dynamic[name]}
		if !isWrittenInPlace(out) {
			continue
		}
		n := int64(4)
		for _, side := range out.Shape {
			n *= side
		}
		var err error
		if out.Data, err = t.alloc(int(n)); err != nil {
			return err
		}
		t.bound = append(t.bound, out)
		t.outputs[i].Shape = out.Shape
		t.outputs[i].Data = asFloats(out.Data)
	}
	return nil
}

func isWrittenInPlace(output openvino.Tensor) bool {
	return len(output.Shape) > 0 && !slices.Contains(output.Shape, 0)
}

// runCompiled runs the batch in OpenVINO.
func (t *tensors) runCompiled(g *compiledGraph) ([]decode.Output, error) {
	request := g.take()
	defer g.put(request)
	err := request.Run(t.bound)
	for i, out := range t.compiled.outputs {
		if o := &t.outputs[i]; err == nil && !isWrittenInPlace(out) {
			o.Data, o.Shape, err = request.AppendOutput(o.Data[:0], out.Name)
		}
	}
	if err != nil {
		err = t.session.target.markLost(err)
		return nil, fmt.Errorf("run batch of %d in OpenVINO on %s: %w", t.size, t.session.target.ID, err)
	}
	return t.outputs, nil
}

// warmOtherRequests runs the warm-up batch in each request that it has not used yet, because a request gets its memory
// from the system only in its first run.
func (w *warmUpBatch) warmOtherRequests(ctx context.Context, o backend.OpenOptions) error {
	for i := 1; w.compiled != nil && i < len(w.compiled.all); i++ {
		w.compiled.rotate()
		_, failed, err := w.schedule(ctx, o, 1)
		if err := errors.Join(failed, err); err != nil {
			return err
		}
	}
	return nil
}

func openVINOType(t models.TensorType) openvino.Type {
	return map[models.TensorType]openvino.Type{
		models.Bool:    openvino.Bool,
		models.Float32: openvino.Float32,
		models.Float64: openvino.Float64,
		models.Int32:   openvino.Int32,
		models.Int64:   openvino.Int64,
		models.Uint8:   openvino.Uint8,
	}[t]
}
