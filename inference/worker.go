package inference

import (
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// worker processes batches from the queue. For each batch it prepares the inputs, runs the model and replies to the
// callers.
type worker struct {
	batcher *Batcher
	id      int
	threads schedule.Parallelism // whether the current batch may use all threads
	// core is the CPU core to which the worker can be pinned. It is nil if pinning is not used.
	core    *ownCore
	pinning pinning

	prefiller prefiller
}

// run works until the batcher is closed and its queue empty.
func (w *worker) run() {
	b := w.batcher
	if b.config.Yield {
		if err := imaging.LowerThreadPriority(); err != nil {
			b.log.Warn("cannot lower the priority of inference threads; replies may be late under load", "error", err)
		}
		w.core = newOwnCore(w.id, b.config.Workers)
	}
	quit := b.quit
	for {
		next := b.nextBatch(w.id)
		w.threads = next.threads
		for _, req := range next.dropped {
			_ = w.guard(func() error {
				w.finish(req, b.deadlineError(req, next.at))
				return nil
			})
		}
		if next.batch != nil {
			w.serveOnCore(next)
			continue
		}
		w.prefiller.discard()
		if quit == nil && next.wait == 0 {
			return
		}
		var delayElapsed <-chan time.Time
		if next.wait > 0 {
			delayElapsed = time.After(next.wait)
		}
		select {
		case <-b.wake:
		case <-delayElapsed:
		case <-quit:
			quit = nil // drain the queue before returning
		}
	}
}

// serveOnCore calls serve, pinning the worker to its own core if the node is busy.
func (w *worker) serveOnCore(next assignment) {
	pinned := w.core != nil && w.pinning.wanted(next.saturated, next.at)
	if w.core != nil {
		w.core.pin(pinned)
	}
	if !pinned {
		w.serve(next.batch)
		return
	}
	before := threadCPUTime()
	w.serve(next.batch)
	now := time.Now()
	w.pinning.observe(now.Sub(next.at), threadCPUTime()-before, now)
}

// serve processes a batch. Each request is answered and released exactly once, even after a panic.
func (w *worker) serve(requests []*request) {
	w.batcher.busy.add(1)
	defer w.batcher.busy.add(-1)
	defer func() {
		if r := recover(); r != nil {
			err := w.reportPanic(r)
			for _, req := range requests {
				w.finish(req, err)
			}
		}
	}()
	now := time.Now()
	live := requests[:0:0]
	for _, req := range requests {
		if req.session != (backgroundSession{}) && !req.opts.yields() {
			w.batcher.metrics.countWait(req, now)
		}
		if !w.dropIfCancelled(req, now) {
			live = append(live, req)
		}
	}
	if len(live) > 0 {
		w.serveBatch(live)
	}
}

// dropIfCancelled replies with an error if the request has been cancelled or has passed its deadline. It returns true
// in that case.
func (w *worker) dropIfCancelled(req *request, now time.Time) bool {
	err := req.cancelReason(now)
	if err == errExpired { //nolint:errorlint // our own value, never wrapped
		w.batcher.metrics.expired.Inc()
	}
	if err != nil {
		w.finish(req, err)
	}
	return err != nil
}

func (w *worker) serveBatch(requests []*request) {
	size := batchSizeFor(len(requests), requests[0].session.BatchSizes())
	batch, prefilled, err := w.prefiller.lease(requests[0].session, size)
	if err != nil {
		for _, req := range requests {
			w.finish(req, err)
		}
		return
	}
	release := batch.Release
	defer func() { release() }()
	filled := w.fill(batch, size, keepSlots(requests, prefilled), prefilled)
	if len(filled) == 0 {
		return
	}
	clearSlots(batch, size, len(filled))
	if w.batcher.config.Prefill {
		stop := w.prefiller.start()
		defer stop()
	}
	_, noNetwork := batch.(backgroundSession)
	start := time.Now()
	outs, err := w.runBatch(batch, size, filled)
	end := time.Now()
	if !noNetwork {
		w.batcher.metrics.countBatch(filled, end.Sub(start))
	}
	switch {
	case err == nil && w.batcher.config.ReadAsync && !noNetwork:
		release = func() {}
		w.readAsync(batch, filled, outs, start, end)
	case err == nil:
		for at, req := range filled {
			w.read(req, outs, at, start, end)
		}
	case filled[0].opts.rescuer != nil:
		for at, req := range filled {
			w.finish(req, w.guard(func() error { return w.takeOver(req, slotsOf(batch, size, at), err) }))
		}
	case len(filled) == 1 || errors.Is(err, inspection.ErrDeviceLost):
		for _, req := range filled {
			w.finish(req, err)
		}
	default:
		w.batcher.metrics.retried.Inc()
		w.batcher.log.Warn("a batch failed and is run again sample by sample", "samples", len(filled), "error", err)
		w.retry(batch, size, filled)
	}
}

// read passes a sample's outputs to its task, and replies.
func (w *worker) read(req *request, outs []decode.Output, at int, start, end time.Time) {
	w.finish(req, w.guard(func() error {
		return req.task.Read(outs, at, start, end)
	}))
}

// readAsync processes a batch's outputs in the background, with one goroutine for each sample. The batch is released
// when all goroutines have finished.
func (w *worker) readAsync(batch backend.Batch, requests []*request, outs []decode.Output, start, end time.Time) {
	w.batcher.workers.Go(func() {
		defer batch.Release()
		var readers sync.WaitGroup
		for at, req := range requests {
			readers.Go(func() { w.read(req, outs, at, start, end) })
		}
		readers.Wait()
	})
}

// fill writes each request's input into the batch, and returns the requests that succeeded. A request that fails gets
// its error at once, and the next request takes its place in the batch. The argument `prefilled` lists the request
// that each slot already contains, and may be nil.
func (w *worker) fill(batch backend.Batch, size int, requests, prefilled []*request) []*request {
	var filled []*request
	for _, req := range requests {
		if w.dropIfCancelled(req, time.Now()) {
			continue
		}
		if at := len(filled); prefilled == nil || prefilled[at] != req {
			if err := w.fillSample(req, batch, size, at); err != nil {
				w.finish(req, err)
				continue
			}
		}
		filled = append(filled, req)
	}
	return filled
}

// fillSample writes a request's input into slot `at` of a batch, and records how long that took.
func (w *worker) fillSample(req *request, batch backend.Batch, size, at int) error {
	start := time.Now()
	err := w.guard(func() error { return w.fillSlots(req.task, slotsOf(batch, size, at)) })
	req.fillTime = time.Since(start)
	return err
}

func (w *worker) fillSlots(task Task, slots [][]byte) error {
	config := &w.batcher.config
	if config.WrapFill != nil {
		return config.WrapFill(func() error { return task.Fill(config.FirstWorker+w.id, slots) })
	}
	return task.Fill(config.FirstWorker+w.id, slots)
}

// retry reruns a failed batch sample by sample, so that one bad sample does not fail the others.
func (w *worker) retry(batch backend.Batch, size int, requests []*request) {
	for at, req := range requests {
		if w.dropIfCancelled(req, time.Now()) {
			continue
		}
		w.finish(req, w.guard(func() error {
			return w.runSingle(req, slotsOf(batch, size, at))
		}))
	}
}

// runSingle runs one sample in the smallest batch.
func (w *worker) runSingle(req *request, sample [][]byte) error {
	size := req.session.BatchSizes()[0]
	batch, err := req.session.Lease(size)
	if err != nil {
		return err
	}
	defer batch.Release()
	for i, slot := range slotsOf(batch, size, 0) {
		copy(slot, sample[i])
	}
	clearSlots(batch, size, 1)
	start := time.Now()
	outs, err := w.runBatch(batch, size, []*request{req})
	if err != nil {
		return err
	}
	return req.task.Read(outs, 0, start, time.Now())
}

// runBatch runs a batch and reports the run time to the scheduler. The batch uses all threads if the scheduler has
// allowed this and the other workers are still idle.
func (w *worker) runBatch(batch backend.Batch, size int, requests []*request) (outs []decode.Output, err error) {
	start := time.Now()
	ranParallel := false
	err = w.guard(func() error {
		parallel, ok := batch.(backend.ParallelBatch)
		mayRunParallel := ok && w.threads != schedule.Serial
		required := w.threads == schedule.ParallelRequired
		if mayRunParallel && w.batcher.tryAcquireAllThreads(len(requests), requests[0].opts.yields(), required) {
			ranParallel = true
			defer w.batcher.releaseAllThreads()
			w.batcher.beginParallel(requests[0].session)
			outs, err = parallel.RunParallel()
			return err
		}
		outs, err = batch.Run()
		return err
	})
	if err == nil {
		w.batcher.observe(requests, size, ranParallel, time.Since(start))
	}
	return outs, err
}

// guard calls f and converts a panic into an error, so that one bad sample cannot crash the worker.
func (w *worker) guard(f func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = w.reportPanic(r)
		}
	}()
	return f()
}

func (w *worker) reportPanic(r any) error {
	w.batcher.metrics.panics.Inc()
	w.batcher.log.Error("panic while judging; please report it", "panic", r, "stack", string(debug.Stack()))
	return fmt.Errorf("panic while judging: %v", r)
}

// finish releases a request's task and then sends the reply. The worker must not touch the task afterwards. Repeated
// calls do nothing.
func (w *worker) finish(req *request, err error) {
	if req.done {
		return
	}
	req.done = true
	w.batcher.noteAnswered()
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

// slotsOf returns the part of each input tensor that belongs to one sample. The argument `at` is the sample's index in
// the batch.
func slotsOf(batch backend.Batch, size, at int) [][]byte {
	inputs := batch.Inputs()
	slots := make([][]byte, len(inputs))
	for i, in := range inputs {
		n := len(in) / size
		slots[i] = in[at*n : (at+1)*n : (at+1)*n]
	}
	return slots
}

// clearSlots zeroes the unused slots of a batch, so that stale images from an earlier batch are not processed again.
func clearSlots(batch backend.Batch, size, from int) {
	for at := from; at < size; at++ {
		for _, slot := range slotsOf(batch, size, at) {
			clear(slot)
		}
	}
}
