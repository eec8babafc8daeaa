package ort

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	onnx "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/provider"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// Session is a model that has been loaded on one device. It is safe for concurrent use, because each caller borrows its
// own input and output tensors.
type Session struct {
	target target
	graph  loadedGraph // graph is the model's ONNX graph. It is cleared once the session is open.
	// stages lists the parts into which the graph is split for loading. It is cleared once the session is open.
	stages  []stage
	weights inspection.MemoryCost
	// usedTensorBytes is the size of the existing tensors that have been leased at least once.
	usedTensorBytes atomic.Int64
	// networks contains the copies of the model that run on a single thread, keyed by networkKey.
	networks map[int]network
	// parallel is a copy of the model that uses several threads for each run. It may be nil.
	parallel network
	// compiled and compiledParallel take the places of networks and parallel if OpenVINO runs the graph. The key is the
	// batch size.
	compiled         map[int]*compiledGraph
	compiledParallel *compiledGraph
	// affinity pins the threads of the multi-threaded copy of the model to CPU cores. It may be nil.
	affinity  *cpuAffinity
	manifest  models.Manifest
	sizes     []int          // supported batch sizes
	ranks     map[string]int // number of axes of each graph input
	images    []string       // the graph's names for the manifest's inputs
	outputs   []string       // output names, in the order in which Run returns them
	fallbacks []string
	declared  map[string][]int64 // shapes of the graph's outputs
	// dynamic is the set of outputs whose shape can vary between runs of the same batch size.
	dynamic  map[string]bool
	poolSize int // poolSize is how many sets of tensors are kept for reuse, for each batch size.

	mu sync.Mutex
	// shapes maps each batch size to the output shapes seen during warm-up. A shape is nil if it can vary between runs.
	shapes map[int][]onnx.Shape
	free   map[int][]*tensors
	leased int
	closed bool
}

var _ backend.Session = (*Session)(nil)

// newSession loads graph on one device, and does a warm-up run at every batch size.
func newSession(
	ctx context.Context,
	m *models.Model,
	graph loadedGraph,
	t target,
	o backend.OpenOptions,
) (*Session, error) {
	s := &Session{
		manifest: m.Manifest,
		sizes:    m.Manifest.BatchSizes,
		ranks:    graph.ranks(),
		target:   t,
		graph:    graph,
		networks: map[int]network{},
		compiled: map[int]*compiledGraph{},
		poolSize: o.MaxLeases,
		declared: graph.declaredShapes(),
		dynamic:  graph.dynamicOutputs(m.Manifest),
		shapes:   map[int][]onnx.Shape{},
		free:     map[int][]*tensors{},
		images:   graph.images,
		outputs:  slices.Sorted(maps.Values(m.Manifest.Output.Tensors)),
	}
	s.stages = s.split()
	if err := s.prepare(ctx, o); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	s.graph = loadedGraph{}
	s.stages = nil
	return s, nil
}

func (s *Session) prepare(ctx context.Context, o backend.OpenOptions) error {
	load := s.loadNetworks
	if s.target.openVINO != nil {
		load = s.loadCompiled
	}
	if err := load(ctx, o); err != nil {
		return err
	}
	for _, size := range s.sizes {
		if err := errors.Join(ctx.Err(), s.warm(ctx, size, o)); err != nil {
			return fmt.Errorf("warm up batch of %d: %w", size, err)
		}
	}
	for _, g := range s.compiled {
		s.weights.Own += g.bytes()
	}
	s.weights.Own += s.compiledParallel.bytes()
	return nil
}

// loadCompiled is like loadNetworks for OpenVINO. The warm-up compiles the graph for each batch size.
func (s *Session) loadCompiled(ctx context.Context, o backend.OpenOptions) (err error) {
	if err := checkForOpenVINO(s.graph.info); err != nil {
		return err
	}
	if s.target.isOpenVINOOnCPU() {
		if err := checkForSaturation(s.graph); err != nil {
			return err
		}
		// Each batch size would need a copy of the weights for each worker, and batches gain little on a CPU.
		s.sizes = s.sizes[:1]
	}
	if err := s.probeBatchSupport(ctx, s.graph.info, o); err != nil {
		return fmt.Errorf("try a batch of 2: %w", err)
	}
	for size, g := range s.compiled {
		if !slices.Contains(s.sizes, size) {
			g.destroy()
			delete(s.compiled, size)
		}
	}
	if o.IntraOpThreads > 1 && s.target.isOpenVINOOnCPU() {
		s.compiledParallel, err = s.compile(s.sizes[0], 1, o.IntraOpThreads)
	}
	return err
}

// loadNetworks loads the graph into ONNX Runtime, and finds out which batch sizes it supports.
func (s *Session) loadNetworks(ctx context.Context, o backend.OpenOptions) error {
	if err := s.loadNetwork(s.sizes[0]); err != nil {
		return err
	}
	if o.IntraOpThreads > 1 && s.target.Provider == provider.CPU {
		s.affinity = newCPUAffinity(o.IntraOpThreads)
		var err error
		if s.parallel, err = s.load(o.IntraOpThreads, s.affinity); err != nil {
			return err
		}
	}
	if err := s.probeBatchSupport(ctx, s.graph.info, o); err != nil {
		return fmt.Errorf("try a batch of 2: %w", err)
	}
	return s.dropUnusedNetworks()
}

// networkKey returns the key in s.networks for a batch size. The key is 0 if all batch sizes share one network.
func (s *Session) networkKey(size int) int {
	if s.target.networkPerSize {
		return size
	}
	return 0
}

// loadNetwork loads the network that runs batches of the given size. It does nothing if that network is already loaded.
func (s *Session) loadNetwork(size int) error {
	if s.target.openVINO != nil {
		return s.compileOnce(size)
	}
	key := s.networkKey(size)
	if s.networks[key] != nil {
		return nil
	}
	network, err := s.load(1, nil)
	if err != nil {
		return err
	}
	s.networks[key] = network
	return nil
}

// compileOnce is like loadNetwork for OpenVINO. On the CPU, each worker gets a request of its own.
func (s *Session) compileOnce(size int) error {
	if s.compiled[size] != nil {
		return nil
	}
	requests := 1
	if s.target.isOpenVINOOnCPU() {
		requests = s.poolSize
	}
	g, err := s.compile(size, requests, 1)
	if err == nil {
		s.compiled[size] = g
	}
	return err
}

// runsParallel reports whether the session has a copy of the model that uses several threads.
func (s *Session) runsParallel() bool { return s.parallel != nil || s.compiledParallel != nil }

// dropUnusedNetworks frees the networks for batch sizes that the session will not use. Those networks were loaded only
// to test whether the model supports batches.
func (s *Session) dropUnusedNetworks() error {
	var err error
	for key, network := range s.networks {
		if key != 0 && !slices.Contains(s.sizes, key) {
			err = errors.Join(err, network.destroy())
			delete(s.networks, key)
		}
	}
	return err
}

func (s *Session) load(threads int, affinity *cpuAffinity) (network, error) {
	for _, stage := range s.stages {
		if stage.isShared() {
			s.weights.Shared += int64(len(stage.bytes))
		} else {
			s.weights.Own += int64(len(stage.bytes))
		}
	}
	return s.target.newNetwork(s.stages, runSettings{threads, affinity, s.graph.fastInt8})
}

// Memory returns the size of the session's weights and tensors. Pooled tensors count only once they have been leased,
// because the system gives them no physical memory until they are written.
func (s *Session) Memory() inspection.MemoryCost {
	cost := s.weights
	cost.Own += s.usedTensorBytes.Load()
	return cost
}

func (s *Session) split() []stage {
	inputs := slices.Clone(s.graph.images)
	for _, k := range s.manifest.Constants {
		inputs = append(inputs, k.Name)
	}
	var outputs []string
	for _, name := range s.outputs {
		outputs = append(outputs, s.graph.float32Name(name))
	}
	return s.target.stagesOf(s.graph, inputs, outputs)
}

// warm prepares the session for batches of the given size. It runs one batch, so that ONNX Runtime plans its memory and
// reports the real output shapes. It then allocates a pool of tensors for later runs.
func (s *Session) warm(ctx context.Context, size int, o backend.OpenOptions) error {
	first, err := s.newWarmUpBatch(size)
	if err != nil {
		return err
	}
	defer first.close()
	outs, failed, err := first.schedule(ctx, o, 1)
	if err := errors.Join(failed, err); err != nil {
		return err
	}
	if size > 1 {
		if fault := s.batchShapeProblem(outs, size); fault != "" {
			return fmt.Errorf("%w: %s: take %d out of batch_sizes", inspection.ErrInvalid, fault, size)
		}
	}
	if err := first.warmOtherRequests(ctx, o); err != nil {
		return err
	}
	shapes := first.fixedShapes()
	// Warm up the multi-threaded network too. It only ever runs the smallest batch size.
	if s.runsParallel() && size == s.sizes[0] {
		_, failed, err := first.schedule(ctx, o, o.IntraOpThreads)
		if err := errors.Join(failed, err); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shapes[size] = shapes
	for range s.poolSize {
		t, err := newTensors(s, size, shapes)
		if err != nil {
			return err
		}
		s.free[size] = append(s.free[size], t)
	}
	return nil
}

// BatchSizes implements backend.Session.
func (s *Session) BatchSizes() []int { return s.sizes }

// Device implements backend.Session.
func (s *Session) Device() string { return s.target.ID }

// Fallbacks implements backend.Session.
func (s *Session) Fallbacks() []string { return slices.Clone(s.fallbacks) }

// Lease implements backend.Session.
func (s *Session) Lease(size int) (backend.Batch, error) {
	t, shapes, err := s.beginLease(size)
	if err != nil {
		return nil, err
	}
	if t == nil {
		if t, err = newTensors(s, size, shapes); err != nil {
			s.endLease(nil)
			return nil, err
		}
	}
	t.markUsed()
	if s.runsParallel() {
		return parallelTensors{t}, nil
	}
	return t, nil
}

// beginLease increments s.leased, and returns pooled tensors and the output shapes for a batch size. The tensors are
// nil if the pool has none of that size.
func (s *Session) beginLease(size int) (*tensors, []onnx.Shape, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, nil, fmt.Errorf("lease tensors: %w", inspection.ErrClosed)
	}
	shapes, ok := s.shapes[size]
	if !ok {
		return nil, nil, fmt.Errorf("%w: batch size %d: the model is warmed for %v",
			inspection.ErrInvalid, size, s.sizes)
	}
	s.leased++
	n := len(s.free[size])
	if n == 0 {
		return nil, shapes, nil
	}
	t := s.free[size][n-1]
	s.free[size] = s.free[size][:n-1]
	return t, shapes, nil
}

// endLease ends a Lease, and returns its tensors t to the pool if there is room. If the session is closed and this was
// its last lease, endLease also frees the session.
func (s *Session) endLease(t *tensors) {
	s.mu.Lock()
	s.leased--
	if t != nil && !s.closed && len(s.free[t.size]) < s.poolSize {
		s.free[t.size] = append(s.free[t.size], t)
		t = nil
	}
	last := s.closed && s.leased == 0
	s.mu.Unlock()
	if t != nil {
		t.destroy()
	}
	if last {
		_ = s.destroy()
	}
}

// destroy frees the networks. It must be called only once.
func (s *Session) destroy() error {
	var err error
	for _, network := range s.networks {
		err = errors.Join(err, network.destroy())
	}
	for _, g := range s.compiled {
		g.destroy()
	}
	s.compiledParallel.destroy()
	return errors.Join(err, s.parallel.destroy())
}

// Close implements backend.Session. It does not wait for batches that are still in use, because a run may hang.
func (s *Session) Close() error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return nil
	}
	s.closed = true
	free := s.free
	last := s.leased == 0
	s.free = nil
	s.mu.Unlock()
	for _, ts := range free {
		for _, t := range ts {
			t.destroy()
		}
	}
	if last {
		return s.destroy()
	}
	return nil
}
