package inference

import (
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/schedule"
)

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
func (b *Batcher) nextBatch(worker int) assignment {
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
func (b *Batcher) noteAnswered() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.unanswered--
	if b.unanswered == 0 {
		b.queue.FinishAll(time.Now())
	}
}

func requestsOf(samples []*schedule.Sample[backend.Session, *request]) (requests []*request) {
	for _, s := range samples {
		requests = append(requests, s.Value)
	}
	return requests
}

// tryAcquireAllThreads reserves all threads for a batch of `own` requests, and reports whether it succeeded.
//
// It fails if any other request is running. Unless `required` is true, it also fails if requests are queued. Queued
// low-priority requests count only if the batch has low priority too, as indicated by `yields`.
func (b *Batcher) tryAcquireAllThreads(own int, yields, required bool) bool {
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
func (b *Batcher) releaseAllThreads() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.allThreadsTaken = false
	b.busy.add(-b.config.Workers)
	b.threadsFreed.Broadcast()
}

// SetCurve gives the scheduler a session's profiled run time for each batch size. The scheduler refines these times as
// it observes real runs. The error wraps inspection.ErrInvalid.
func (b *Batcher) SetCurve(session backend.Session, c schedule.Curve) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.queue.SetCurve(session, c, time.Now())
}

// SetParallelTime tells the scheduler how long the session takes to run a single sample on all threads.
func (b *Batcher) SetParallelTime(session backend.Session, took time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queue.ObserveParallel(session, took, time.Now())
}

// Curve returns the session's estimated run time for each batch size. It returns false if nothing has been measured
// yet.
func (b *Batcher) Curve(session backend.Session) (schedule.Curve, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.queue.Curve(session)
}

// Unregister makes the scheduler forget a session's run times. Call it when the session is no longer used.
func (b *Batcher) Unregister(session backend.Session) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queue.Unregister(session)
}

// beginParallel tells the queue that a batch is about to run on all threads.
func (b *Batcher) beginParallel(session backend.Session) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queue.BeginParallel(session, time.Now())
}

// observe tells the queue how long a batch took to prepare and to run, so that the queue can update its estimates.
func (b *Batcher) observe(requests []*request, size int, parallel bool, took time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	for _, req := range requests {
		b.queue.ObserveFill(req.opts.Source, req.opts.Bytes, req.fillTime, now)
	}
	switch session := requests[0].session; {
	case session == backgroundSession{}: // a background task does its work in Fill
		b.queue.Observe(session, size, requests[0].fillTime+took, now)
	case !parallel:
		b.queue.Observe(session, size, took, now)
	case size == 1:
		b.queue.ObserveParallel(session, took, now)
	}
}
