package session

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// Session is a model that has been loaded on one device. It is safe for concurrent use, because each caller borrows its
// own input and output tensors.
type Session struct {
	device    string
	signature Signature
	network   Network
	traits    Traits
	// usedTensorBytes is the size of the existing tensors that have been leased at least once.
	usedTensorBytes atomic.Int64
	sizes           []int // supported batch sizes
	fallbacks       []string
	poolSize        int // poolSize is how many sets of tensors are kept for reuse, for each batch size.

	mu sync.Mutex
	// shapes maps each batch size to the output shapes seen during warm-up. A shape is nil if it can vary between runs.
	shapes map[int][][]int64
	free   map[int][]*tensors
	leased int
	closed bool
}

var _ backend.Session = (*Session)(nil)

// Open loads g on a target, and does a warm-up run at every batch size. The caller has already used o.Device,
// o.Variant and o.Bytes to choose the target and the graph. A lane, and no other session, is a backend.Offloaded.
func Open(ctx context.Context, t Target, g *Graph, o backend.OpenOptions) (backend.Session, error) {
	o.MaxLeases = max(o.MaxLeases, 1)
	sizes := g.Manifest.BatchSizes
	if o.LaneSize > 0 {
		if err := checkLaneSize(g, o.LaneSize); err != nil {
			return nil, err
		}
		sizes = []int{o.LaneSize}
		o.IntraOpThreads = 0
	}
	network, err := t.Load(g, o)
	if err != nil {
		return nil, err
	}
	s := &Session{
		device:    o.Device,
		signature: g.Signature,
		network:   network,
		traits:    network.Traits(),
		sizes:     sizes,
		poolSize:  o.MaxLeases,
		shapes:    map[int][][]int64{},
		free:      map[int][]*tensors{},
	}
	var opened backend.Session = s
	prepare := s.prepare
	if o.LaneSize > 0 {
		opened = lane{s}
		prepare = lane{s}.prepare
	}
	if err := prepare(ctx, g.Info, o); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return opened, nil
}

// prepare finds out which batch sizes the graph supports, and warms each of them up.
func (s *Session) prepare(ctx context.Context, info models.GraphInfo, o backend.OpenOptions) error {
	if s.traits.SmallestSizeOnly {
		s.sizes = s.sizes[:1]
	}
	if err := s.probeBatchSupport(ctx, info, o); err != nil {
		return fmt.Errorf("try a batch of 2: %w", err)
	}
	if err := s.network.Keep(s.sizes); err != nil {
		return err
	}
	for _, size := range s.sizes {
		if err := errors.Join(ctx.Err(), s.warm(ctx, size, o)); err != nil {
			return fmt.Errorf("warm up batch of %d: %w", size, err)
		}
	}
	return nil
}

// Memory returns the size of the session's weights and tensors. Pooled tensors count only once they have been leased,
// because the system gives them no physical memory until they are written.
func (s *Session) Memory() inspection.MemoryCost {
	cost := s.network.Memory()
	cost.Own += s.usedTensorBytes.Load()
	return cost
}

// BatchSizes implements backend.Session.
func (s *Session) BatchSizes() []int { return s.sizes }

// Device implements backend.Session.
func (s *Session) Device() string { return s.device }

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
	if s.traits.Parallel {
		return parallelTensors{t}, nil
	}
	return t, nil
}

// beginLease increments s.leased, and returns pooled tensors and the output shapes for a batch size. The tensors are
// nil if the pool has none of that size.
func (s *Session) beginLease(size int) (*tensors, [][]int64, error) {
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
	if t != nil && !s.closed && len(s.free[t.Size]) < s.poolSize {
		s.free[t.Size] = append(s.free[t.Size], t)
		t = nil
	}
	last := s.closed && s.leased == 0
	s.mu.Unlock()
	if t != nil {
		t.destroy()
	}
	if last {
		_ = s.network.Close()
	}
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
		return s.network.Close()
	}
	return nil
}
