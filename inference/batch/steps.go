package batch

import (
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inspection"
)

// This file has the steps of a batch that are the same for both executors.

// refuseLate answers the requests that the queue has dropped, because they can no longer meet their deadlines.
func (b *Batcher) refuseLate(requests []*request, now time.Time) {
	for _, req := range requests {
		_ = b.guard(func() error {
			b.finish(req, b.deadlineError(req, now))
			return nil
		})
	}
}

// failAllOnError calls serve. If that fails or panics, each request that has no reply yet gets the error.
func (b *Batcher) failAllOnError(requests []*request, serve func() error) {
	if err := b.guard(serve); err != nil {
		for _, req := range requests {
			b.finish(req, err)
		}
	}
}

// begin records how long the requests of a batch have waited, and returns those that are still wanted.
func (b *Batcher) begin(requests []*request) (live []*request) {
	now := time.Now()
	for _, req := range requests {
		if req.model != (backgroundSession{}) && !req.opts.Yields() {
			b.metrics.countWait(req, now)
		}
		if !b.dropIfCancelled(req, now) {
			live = append(live, req)
		}
	}
	return live
}

// dropIfCancelled replies with an error if the request has been cancelled or has passed its deadline. It returns true
// in that case.
func (b *Batcher) dropIfCancelled(req *request, now time.Time) bool {
	err := req.cancelReason(now)
	if err == errExpired { //nolint:errorlint // our own value, never wrapped
		b.metrics.expired.Inc()
	}
	if err != nil {
		b.finish(req, err)
	}
	return err != nil
}

// fill writes each request's input into the batch by calling `write`, and returns the requests that succeeded. A
// request that fails gets its error at once, and the next request takes its place in the batch.
func (b *Batcher) fill(
	batch backend.Batch,
	size int,
	requests []*request,
	write func(Task, [][]byte) error,
) (filled []*request) {
	for _, req := range requests {
		start := time.Now()
		if b.dropIfCancelled(req, start) {
			continue
		}
		if err := b.guard(func() error { return write(req.task, Slots(batch, size, len(filled))) }); err != nil {
			b.finish(req, err)
			continue
		}
		req.fillTime = time.Since(start)
		filled = append(filled, req)
	}
	if len(filled) > 0 {
		clearSlots(batch, size, len(filled))
	}
	return filled
}

// read passes a sample's outputs to its task, and replies.
func (b *Batcher) read(req *request, outs []decode.Output, at int, start, end time.Time) {
	b.finish(req, b.guard(func() error { return req.task.Read(outs, at, start, end) }))
}

// retry runs the samples of a batch that has failed with `cause` one by one, so that one bad sample does not fail the
// others. It returns `cause` instead if that cannot help.
func (b *Batcher) retry(requests []*request, cause error, runAlone func(at int, req *request) error) error {
	if len(requests) == 1 || errors.Is(cause, inspection.ErrDeviceLost) {
		return cause
	}
	b.metrics.retried.Inc()
	b.log.Warn("a batch failed and is run again sample by sample", "samples", len(requests), "error", cause)
	for at, req := range requests {
		if !b.dropIfCancelled(req, time.Now()) {
			b.finish(req, b.guard(func() error { return runAlone(at, req) }))
		}
	}
	return nil
}

// guard calls f and converts a panic into an error, so that one bad sample cannot crash the node.
func (b *Batcher) guard(f func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			b.metrics.panics.Inc()
			b.log.Error("panic while judging; please report it", "panic", r, "stack", string(debug.Stack()))
			err = fmt.Errorf("panic while judging: %v", r)
		}
	}()
	return f()
}

// finish releases a request's task and then sends the reply. The executor must not touch the task afterwards. Repeated
// calls do nothing.
func (b *Batcher) finish(req *request, err error) {
	if req.done {
		return
	}
	req.done = true
	b.executor.noteAnswered()
	defer func() { req.reply <- err }()
	req.task.Release()
}

// batchSizeFor returns the smallest batch size that holds n samples.
func batchSizeFor(n int, sizes []int) int {
	for _, size := range sizes {
		if size >= n {
			return size
		}
	}
	return sizes[len(sizes)-1]
}

// Slots returns the part of each input tensor that belongs to the sample with the index `at` in a batch of `size`.
func Slots(batch backend.Batch, size, at int) [][]byte {
	inputs := batch.Inputs()
	slots := make([][]byte, len(inputs))
	for i, in := range inputs {
		n := len(in) / size
		slots[i] = in[at*n : (at+1)*n : (at+1)*n]
	}
	return slots
}

// fillAlone makes `sample` the only sample of a batch.
func fillAlone(batch backend.Batch, size int, sample [][]byte) {
	for i, slot := range Slots(batch, size, 0) {
		copy(slot, sample[i])
	}
	clearSlots(batch, size, 1)
}

// clearSlots zeroes the unused slots of a batch, so that stale images from an earlier batch are not processed again.
func clearSlots(batch backend.Batch, size, from int) {
	for at := from; at < size; at++ {
		for _, slot := range Slots(batch, size, at) {
			clear(slot)
		}
	}
}
