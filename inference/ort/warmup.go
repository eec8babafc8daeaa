package ort

import (
	"context"
	"sync"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inspection"
)

// warmUpBatch contains the tensors with which Open warms up a model. Open may give up on a hung run that is still using
// them. They and their session are therefore freed by whichever finishes last, Open or the run.
type warmUpBatch struct {
	*tensors

	mu      sync.Mutex
	running bool
	closed  bool
}

func (s *Session) newWarmUpBatch(size int) (*warmUpBatch, error) {
	if err := s.loadNetwork(size); err != nil {
		return nil, err
	}
	t, err := newTensors(s, size, nil)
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
		if threads > 1 {
			_, err = parallelTensors{w.tensors}.RunParallel()
		} else {
			_, err = w.Run()
		}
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
