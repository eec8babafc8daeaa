package openvino

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/session"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// network implements session.Network. OpenVINO compiles a graph for fixed shapes, so each batch size has its own copy.
type network struct {
	target Target
	// graph is cleared once all batch sizes have been compiled.
	graph *session.Graph
	// requests is the number of requests for each batch size. On the processor, each worker gets a request of its own.
	requests int
	threads  int // threads is the number of threads for a parallel run.
	bySize   map[int]*compiledGraph
	// parallel runs the smallest batch size on several threads. It may be nil.
	parallel *compiledGraph
}

// Traits implements session.Network.
func (n *network) Traits() session.Traits {
	// On the processor, each batch size would need a copy of the weights for each worker, and batches gain little.
	return session.Traits{SmallestSizeOnly: n.target.OnCaller, Parallel: n.threads > 1, WarmUps: n.requests}
}

// compiled returns the graph for a batch size, and compiles it if this is the size's first use.
func (n *network) compiled(size int) (*compiledGraph, error) {
	if g := n.bySize[size]; g != nil {
		return g, nil
	}
	g, err := n.target.compile(n.graph, size, n.requests, 1)
	if err != nil {
		return nil, session.CompileError{Err: err}
	}
	n.bySize[size] = g
	return g, nil
}

// Keep implements session.Network.
func (n *network) Keep(sizes []int) (err error) {
	for size, g := range n.bySize {
		if !slices.Contains(sizes, size) {
			g.destroy()
			delete(n.bySize, size)
		}
	}
	for _, size := range sizes {
		if _, err := n.compiled(size); err != nil {
			return err
		}
	}
	if n.threads > 1 {
		n.parallel, err = n.target.compile(n.graph, sizes[0], 1, n.threads)
	}
	n.graph = nil
	return err
}

// Memory implements session.Network.
func (n *network) Memory() inspection.MemoryCost {
	cost := inspection.MemoryCost{Own: n.parallel.bytes()}
	for _, g := range n.bySize {
		cost.Own += g.bytes()
	}
	return cost
}

// Close implements session.Network.
func (n *network) Close() error {
	for _, g := range n.bySize {
		g.destroy()
	}
	n.parallel.destroy()
	return nil
}

// Bind implements session.Network. It allocates the outputs whose shapes OpenVINO knows, so that they are written in
// place. It ignores the session's shapes, because a request must get the same outputs in each run, even in the first.
func (n *network) Bind(memory *session.Buffers, _ [][]int64) (session.Binding, error) {
	g, err := n.compiled(memory.Size)
	if err != nil {
		return nil, err
	}
	b := &binding{network: n, compiled: g, bound: tensorsOf(memory.Inputs), outputs: slices.Clone(g.outputs)}
	for i := range b.outputs {
		out := &b.outputs[i]
		if len(out.Shape) == 0 || slices.Contains(out.Shape, 0) {
			continue
		}
		if out.Data, err = memory.Alloc(4 * session.Elements(out.Shape)); err != nil {
			return nil, err
		}
		b.bound = append(b.bound, *out)
	}
	return b, nil
}

// binding implements session.Binding.
type binding struct {
	network  *network
	compiled *compiledGraph
	bound    []Tensor // bound has the inputs, and the outputs that are written in place.
	outputs  []Tensor // An output has no Data if it is copied after each run.
}

// Run implements session.Binding.
func (b *binding) Run(outputs []decode.Output, parallel bool) error {
	g := b.compiled
	if parallel {
		g = b.network.parallel
	}
	request := g.take()
	defer g.put(request)
	err := request.Run(b.bound)
	for i, out := range b.outputs {
		switch o := &outputs[i]; {
		case out.Data != nil:
			o.Shape = out.Shape
			o.Data = session.Floats(out.Data)
		case err == nil:
			o.Data, o.Shape, err = request.AppendOutput(o.Data[:0], out.Name)
		}
	}
	if err != nil {
		return fmt.Errorf("in OpenVINO: %w", markLost(err))
	}
	return nil
}

// Release implements session.Binding. Outputs that vary are copied to Go's heap, so there is nothing to free.
func (*binding) Release() {}

// Close implements session.Binding.
func (*binding) Close() {}

func tensorsOf(inputs []session.Tensor) (tensors []Tensor) {
	for _, in := range inputs {
		tensors = append(tensors, Tensor{Name: in.Name, Type: typeOf(in.Type), Shape: in.Shape, Data: in.Data})
	}
	return tensors
}

func typeOf(t models.TensorType) Type {
	return map[models.TensorType]Type{
		models.Bool:    Bool,
		models.Float32: Float32,
		models.Float64: Float64,
		models.Int32:   Int32,
		models.Int64:   Int64,
		models.Uint8:   Uint8,
	}[t]
}
