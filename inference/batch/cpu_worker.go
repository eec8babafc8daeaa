package batch

import (
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/schedule"
)

// worker processes batches from the queue. For each batch it prepares the inputs, runs the model and replies to the
// callers.
type worker struct {
	batcher *CPU
	id      int
	threads schedule.Parallelism // whether the current batch may use all threads
	// core is the CPU core to which the worker can be pinned. It is nil if pinning is not used.
	core    *ownCore
	pinning pinning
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
		b.refuseLate(next.dropped, next.at)
		if next.batch != nil {
			w.serveOnCore(next)
			continue
		}
		if quit == nil && next.wait == 0 {
			return
		}
		var delayElapsed <-chan time.Time
		if next.wait > 0 {
			delayElapsed = time.After(next.wait)
		}
		select {
		case <-b.work:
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
	b := w.batcher
	b.busy.add(1)
	defer b.busy.add(-1)
	b.failAllOnError(requests, func() error {
		if live := b.begin(requests); len(live) > 0 {
			return w.serveBatch(live)
		}
		return nil
	})
}

// serveBatch answers the requests, or returns the error that all of the unanswered ones get.
func (w *worker) serveBatch(requests []*request) error {
	b := w.batcher
	session := requests[0].model.(backend.Session) //nolint:forcetypeassert // See Model.
	size := batchSizeFor(len(requests), session.BatchSizes())
	batch, err := session.Lease(size)
	if err != nil {
		return err
	}
	defer batch.Release()
	filled := b.fill(batch, size, requests, w.fillSlots)
	if len(filled) == 0 {
		return nil
	}
	start := time.Now()
	outs, err := w.runBatch(batch, size, filled)
	end := time.Now()
	if _, noNetwork := batch.(backgroundSession); !noNetwork {
		b.metrics.countBatch(filled, end.Sub(start))
	}
	switch {
	case err == nil:
		for at, req := range filled {
			b.read(req, outs, at, start, end)
		}
	case filled[0].opts.Standby != nil:
		for at, req := range filled {
			b.finish(req, b.guard(func() error { return w.takeOver(req, Slots(batch, size, at), err) }))
		}
	default:
		return b.retry(filled, err, func(at int, req *request) error {
			return w.runSingle(req, session, Slots(batch, size, at))
		})
	}
	return nil
}

func (w *worker) fillSlots(task Task, slots [][]byte) error {
	config := &w.batcher.config
	if config.WrapFill != nil {
		return config.WrapFill(func() error { return task.Fill(config.FirstWorker+w.id, slots) })
	}
	return task.Fill(config.FirstWorker+w.id, slots)
}

// takeOver runs a sample on its standby, after its run has failed with `cause`. If the standby fails too, the image is
// at fault, and the failure does not count against the first session.
func (w *worker) takeOver(req *request, sample [][]byte, cause error) error {
	standby := req.opts.Standby
	req.model = standby.Session
	if err := w.runSingle(req, standby.Session, sample); err != nil {
		return err
	}
	standby.OnTakeOver(cause)
	return nil
}

// runSingle runs one sample in the smallest batch.
func (w *worker) runSingle(req *request, session backend.Session, sample [][]byte) error {
	size := session.BatchSizes()[0]
	batch, err := session.Lease(size)
	if err != nil {
		return err
	}
	defer batch.Release()
	fillAlone(batch, size, sample)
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
	err = w.batcher.guard(func() error {
		parallel, ok := batch.(backend.ParallelBatch)
		mayRunParallel := ok && w.threads != schedule.Serial
		required := w.threads == schedule.ParallelRequired
		if mayRunParallel && w.batcher.tryAcquireAllThreads(len(requests), requests[0].opts.Yields(), required) {
			ranParallel = true
			defer w.batcher.releaseAllThreads()
			w.batcher.beginParallel(requests[0].model)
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
