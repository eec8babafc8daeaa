package session

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inspection"
)

// warm prepares the session for batches of the given size. It runs one batch, so that the library plans its memory and
// reports the real output shapes. It then allocates a pool of tensors for later runs.
func (s *Session) warm(ctx context.Context, size int, o backend.OpenOptions) error {
	first, err := s.newWarmUpBatch(size, nil)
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
	for range s.traits.WarmUps - 1 {
		_, failed, err := first.schedule(ctx, o, 1)
		if err := errors.Join(failed, err); err != nil {
			return err
		}
	}
	shapes := first.fixedShapes(false)
	// Warm up the multi-threaded network too. It only ever runs the smallest batch size.
	if s.traits.Parallel && size == s.sizes[0] {
		_, failed, err := first.schedule(ctx, o, o.IntraOpThreads)
		if err := errors.Join(failed, err); err != nil {
			return err
		}
	}
	return s.fillPool(size, shapes)
}

// fillPool allocates the tensors that Lease hands out for a batch size.
func (s *Session) fillPool(size int, shapes [][]int64) error {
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

// warmUpBatch contains the tensors with which Open warms up a model. Open may give up on a hung run that is still using
// them. They and their session are therefore freed by whichever finishes last, Open or the run.
type warmUpBatch struct {
	*tensors

	mu      sync.Mutex
	running bool
	closed  bool
}

func (s *Session) newWarmUpBatch(size int, shapes [][]int64) (*warmUpBatch, error) {
	t, err := newTensors(s, size, shapes)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leased++
	return &warmUpBatch{tensors: t}, nil
}

// schedule runs the warm-up batch once, through o.Warm if that is set. The number of threads must be 1 or
// o.IntraOpThreads. There are two error results: `failed` is the model's own error, and err means that the batch timed
// out or never started.
func (w *warmUpBatch) schedule(
	ctx context.Context,
	o backend.OpenOptions,
	threads int,
) (outs []decode.Output, failed, err error) {
	result := make(chan error, 1)
	run := func() (err error) {
		if !w.begin() {
			return inspection.ErrClosed
		}
		_, err = w.run(threads > 1)
		w.end()
		result <- err
		return err
	}
	if o.Warm == nil {
		err = run()
	} else {
		err = o.Warm(ctx, threads, run)
	}
	if err == nil {
		return w.outputs, nil, nil
	}
	select {
	case failed = <-result:
	default:
	}
	if failed != nil {
		return nil, failed, nil
	}
	return nil, nil, err
}

func (w *warmUpBatch) begin() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running = !w.closed
	return w.running
}

func (w *warmUpBatch) end() {
	w.mu.Lock()
	w.running = false
	last := w.closed
	w.mu.Unlock()
	if last {
		w.free()
	}
}

func (w *warmUpBatch) close() {
	w.mu.Lock()
	w.closed = true
	last := !w.running
	w.mu.Unlock()
	if last {
		w.free()
	}
}

func (w *warmUpBatch) free() {
	w.destroy()
	w.session.endLease(nil)
}
