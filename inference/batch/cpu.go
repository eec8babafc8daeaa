package batch

import (
	"log/slog"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference/schedule"
)

// CPUConfig configures a CPU.
type CPUConfig struct {
	Config
	// Workers is the number of batches that are filled and run concurrently. It must be at least 1.
	Workers int
	// Yield locks each worker to an OS thread with a lower priority; see imaging.LowerThreadPriority.
	Yield bool
	// WrapFill, if it is set, makes each call of Task.Fill, for example on another thread.
	WrapFill func(fill func() error) error
	// FirstWorker is added to the worker's index that Task.Fill receives, so that two batchers use different buffers.
	FirstWorker int
}

// CPU is the batcher of a processor. Each of its workers takes a batch through all steps: it fills the inputs, runs the
// model and reads the outputs.
type CPU struct {
	*Batcher
	config CPUConfig
	// work signals idle workers that there is new work. It buffers one signal for each worker.
	work    chan struct{}
	quit    chan struct{}
	workers sync.WaitGroup

	// allThreadsTaken is true while one worker runs a batch on all threads. The other workers wait until that batch has
	// finished. Batcher.mu guards this field and the following ones.
	allThreadsTaken bool
	threadsFreed    *sync.Cond
	// unanswered counts the requests that workers are processing. A worker decrements it before replying, so that the
	// worker already counts as free when the caller sends its next request.
	unanswered int
	// saturated is the last time at which there were enough requests to occupy every worker.
	saturated time.Time
}

// NewCPU starts the workers, and Close stops them. The error wraps inspection.ErrInvalid.
func NewCPU(config CPUConfig, log *slog.Logger, m *Metrics) (_ *CPU, err error) {
	b := &CPU{config: config, quit: make(chan struct{})}
	if b.Batcher, err = newBatcher(config.Config, b, config.Workers, log, m); err != nil {
		return nil, err
	}
	if err := b.SetCurve(NoModel, noModelCurve); err != nil {
		return nil, err
	}
	b.work = make(chan struct{}, config.Workers)
	b.threadsFreed = sync.NewCond(&b.mu)
	for i := range config.Workers {
		b.workers.Go((&worker{batcher: b, id: i}).run)
	}
	return b, nil
}

// Close stops accepting tasks and waits for the workers to exit. Queued tasks are still run if they can meet their
// deadlines. Close is idempotent.
func (b *CPU) Close() {
	if b.stopAccepting() {
		close(b.quit)
	}
	b.workers.Wait()
}

func (b *CPU) wake(n int) {
	for range n {
		select {
		case b.work <- struct{}{}:
		default: // Every worker has a wake-up pending.
			return
		}
	}
}

// priorCurve is proportional to the batch size. We measured 22.7 ms per frame at size 1, and 23.1 ms at size 4.
func (*CPU) priorCurve(m Model) schedule.Curve { return schedule.ProportionalCurve(m.BatchSizes()) }

// Saturated reports whether all workers are busy. If they are, any additional work would delay a frame.
func (b *CPU) Saturated() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.allThreadsTaken || b.isSaturated()
}

// isSaturated reports whether there is a request for every worker. mu must be held.
func (b *CPU) isSaturated() bool {
	return b.unanswered+b.queue.Len()-b.queue.Yielding() >= b.config.Workers
}

// assignment describes a worker's next step. If neither batch nor wait is set, the queue is empty.
type assignment struct {
	batch   []*request
	dropped []*request    // requests that must fail with a deadline error
	wait    time.Duration // the batch should wait this long for more samples
	// threads says whether the batch may run on all threads. It is always Serial while another worker is busy.
	threads   schedule.Parallelism
	at        time.Time
	saturated time.Time // saturated is the last time at which there was enough work for every worker.
}

// nextBatch dequeues a worker's next batch. It blocks while another worker is running a batch on all threads.
func (b *CPU) nextBatch(worker int) assignment {
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.allThreadsTaken {
		b.threadsFreed.Wait()
	}
	now := time.Now()
	d := b.queue.Next(worker, now)
	taken := len(d.Batch) + len(d.Dropped)
	if b.unanswered > 0 {
		d.Parallelism = schedule.Serial
	}
	b.unanswered += taken
	b.metrics.depth.Sub(float64(taken))
	if b.isSaturated() {
		b.saturated = now
	}
	return assignment{
		batch:     requestsOf(d.Batch),
		dropped:   requestsOf(d.Dropped),
		wait:      d.Wait,
		threads:   d.Parallelism,
		at:        now,
		saturated: b.saturated,
	}
}

// noteAnswered records that a request has finished, and marks all workers as idle if it was the last one running. Call
// it before sending the reply. The caller may submit its next frame at once, and the queue might refuse that frame if
// the workers still appeared busy.
func (b *CPU) noteAnswered() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.unanswered--
	if b.unanswered == 0 {
		b.queue.FinishAll(time.Now())
	}
}

// tryAcquireAllThreads reserves all threads for a batch of `own` requests, and reports whether it succeeded.
//
// It fails if any other request is running. Unless `required` is true, it also fails if requests are queued. Queued
// low-priority requests count only if the batch has low priority too, as indicated by `yields`.
func (b *CPU) tryAcquireAllThreads(own int, yields, required bool) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	waiting := b.queue.Len()
	if !yields {
		waiting -= b.queue.Yielding()
	}
	if waiting > 0 && !required || b.unanswered > own {
		return false
	}
	b.allThreadsTaken = true
	b.busy.add(b.config.Workers)
	return true
}

// releaseAllThreads undoes tryAcquireAllThreads.
func (b *CPU) releaseAllThreads() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.allThreadsTaken = false
	b.busy.add(-b.config.Workers)
	b.threadsFreed.Broadcast()
}

// SetParallelTime tells the scheduler how long a model takes to run a single sample on all threads.
func (b *CPU) SetParallelTime(model Model, took time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queue.ObserveParallel(model, took, time.Now())
}

// beginParallel tells the queue that a batch is about to run on all threads.
func (b *CPU) beginParallel(model Model) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queue.BeginParallel(model, time.Now())
}

// observe tells the queue how long a batch took to prepare and to run, so that the queue can update its estimates.
func (b *CPU) observe(requests []*request, size int, parallel bool, took time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	for _, req := range requests {
		b.queue.ObserveFill(req.opts.Source, req.opts.Bytes, req.fillTime, now)
	}
	switch model := requests[0].model; {
	case model == backgroundSession{}: // a background task does its work in Fill
		b.queue.Observe(model, size, requests[0].fillTime+took, now)
	case !parallel:
		b.queue.Observe(model, size, took, now)
	case size == 1:
		b.queue.ObserveParallel(model, took, now)
	}
}
