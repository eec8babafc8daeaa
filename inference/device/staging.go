package device

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/imaging"
)

// A sample is staged if a CPU worker has decoded it into a buffer that belongs to no batch. An accelerator's samples
// wait in this form, so that the scheduler can form their batch at the last moment, and the CPU can take them over.

// newSlots allocates the tensors of one sample.
func newSlots(specs []imaging.Spec) (slots [][]byte) {
	for _, spec := range specs {
		slots = append(slots, make([]byte, spec.SampleBytes()))
	}
	return slots
}

// stage runs task.Fill on a CPU worker, which writes to `slots`. Once stage has returned, no worker uses the task or
// the slots.
func (t *Dispatcher) stage(ctx context.Context, opts batch.Options, task batch.Task, slots [][]byte) error {
	opts.Deadline, _ = t.LatestAdmission(opts)
	opts.Following = 0
	opts.Continues = false
	opts.Reservation = nil
	opts.Standby = nil
	s := &stagingTask{task: task, slots: slots, done: make(chan struct{})}
	err := t.model.pool.CPUFor(opts).Do(ctx, batch.NoModel, opts, s)
	<-s.done
	return err
}

// stagingTask wraps a task so that its Fill method writes to a buffer instead of a batch.
type stagingTask struct {
	task  batch.Task
	slots [][]byte
	done  chan struct{} // closed by Release
}

// Fill implements batch.Task.
func (s *stagingTask) Fill(worker int, _ [][]byte) error { return s.task.Fill(worker, s.slots) }

// Read implements batch.Task.
func (*stagingTask) Read([]decode.Output, int, time.Time, time.Time) error { return nil }

// Release implements batch.Task.
func (s *stagingTask) Release() { close(s.done) }

// runStaged runs a staged sample on the replica r, which need not be the one for which it was staged. It reports
// whether task.Read was called. Once runStaged has returned, the batcher no longer uses the task or the slots, even if
// the device has hung.
func (t *Dispatcher) runStaged(
	ctx context.Context,
	r replica,
	opts batch.Options,
	task batch.Task,
	slots [][]byte,
) (wasRead bool, err error) {
	opts.Bytes = 0 // Nothing is left to decode.
	s := &stagedSample{task: task, slots: slots, from: t.Specs(), to: r.state().specs}
	err = t.run(ctx, r, opts, s)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.task = nil
	s.slots = nil
	if s.wasRead && ctx.Err() != nil {
		return true, s.readErr // The result arrived just as ctx was cancelled. Keep the result.
	}
	return s.wasRead, err
}

// stagedSample is the task of a staged sample. It copies the tensors into a batch, and passes the model's outputs to
// the original task.
type stagedSample struct {
	from, to []imaging.Spec // These are the forms of `slots` and of the batch's inputs.

	mu      sync.Mutex
	task    batch.Task // nil once runStaged has returned
	slots   [][]byte
	wasRead bool
	readErr error
}

var errUnfinished = errors.New("task panicked")

// Fill implements batch.Task.
func (s *stagedSample) Fill(_ int, slots [][]byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.task == nil {
		return context.Canceled
	}
	for i, slot := range slots {
		imaging.Widen(slot, s.to[i], s.slots[i], s.from[i])
	}
	return nil
}

// Read implements batch.Task.
func (s *stagedSample) Read(outs []decode.Output, at int, start, end time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.task == nil {
		return context.Canceled
	}
	s.wasRead = true
	s.readErr = errUnfinished // Set an error first, so that a panic in Read counts as a failure.
	s.readErr = s.task.Read(outs, at, start, end)
	return s.readErr
}

// Release implements batch.Task.
func (*stagedSample) Release() {}
