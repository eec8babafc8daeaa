package openvino

import (
	"sync"

	"github.com/assay-vision/assay/inference/session"
)

// compiledGraph is a graph that was compiled for one batch size. It has one request for each run that may be in
// progress.
type compiledGraph struct {
	// outputs lists the session's outputs in their order, without memory. A shape is nil if it can vary between runs.
	outputs []Tensor
	all     []*Request

	mu    sync.Mutex
	freed *sync.Cond
	// unused has the requests that have never run. They are taken first, so that the warm-up reaches all of them,
	// because a request gets its memory from the system only in its first run.
	unused []*Request
	// idle is a stack, so that a lone frame gets the request whose weights are still in the processor's cache.
	idle []*Request
}

// compile compiles a graph for a batch size. Each of the requests uses the given number of threads.
func (t Target) compile(graph *session.Graph, size, requests, threads int) (*compiledGraph, error) {
	model, err := t.Core.Read(graph.Bytes, tensorsOf(graph.Inputs(size)))
	if err != nil {
		return nil, err
	}
	defer model.Close()
	g := &compiledGraph{}
	g.freed = sync.NewCond(&g.mu)
	for range requests {
		r, err := model.Compile(t.Selector, t.properties(threads))
		if err != nil {
			g.destroy()
			return nil, markLost(err)
		}
		g.all = append(g.all, r)
	}
	g.unused = g.all
	for _, name := range graph.OutputNames() {
		out := Tensor{Name: name, Type: Float32}
		if out.Shape, err = g.all[0].FixedShape(name); err != nil {
			g.destroy()
			return nil, err
		}
		g.outputs = append(g.outputs, out)
	}
	return g, nil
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
func (g *compiledGraph) take() *Request {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.unused) > 0 {
		r := g.unused[0]
		g.unused = g.unused[1:]
		return r
	}
	for len(g.idle) == 0 {
		g.freed.Wait()
	}
	r := g.idle[len(g.idle)-1]
	g.idle = g.idle[:len(g.idle)-1]
	return r
}

func (g *compiledGraph) put(r *Request) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.idle = append(g.idle, r)
	g.freed.Signal()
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
