package batch

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// Config configures a Batcher.
type Config struct {
	// Queue is the maximum number of waiting samples in each priority. It must be at least 1.
	Queue int
	// MaxDelay is how long a partial batch may wait for more samples. 0 disables waiting.
	MaxDelay time.Duration
}

// Batcher implements dynamic batching: it queues samples, groups the samples of one model into batches, and returns
// each result to its caller. schedule.Queue decides what runs next. A sample is not started if it has been cancelled or
// cannot meet its deadline, but once started it always runs to completion.
//
// A Batcher is the half of a CPU or an Accelerator that callers see. The other half is the executor.
type Batcher struct {
	executor executor
	log      *slog.Logger
	metrics  *Metrics
	busy     busyClock
	timers   sync.Pool // stopped timers, kept for reuse

	// mu also guards the executor's state, so that taking a batch and starting it are one step.
	mu     sync.Mutex
	queue  *schedule.Queue[Model, *request]
	closed bool
}

// executor takes batches from a Batcher's queue, and runs them.
type executor interface {
	// wake tells the executor that n requests have been queued. Batcher.mu is not held.
	wake(n int)
	// noteAnswered is called just before a request that the executor has taken gets its reply.
	noteAnswered()
	// priorCurve guesses how a model's run time grows with the batch size, until a run has been measured.
	priorCurve(Model) schedule.Curve
}

// newBatcher returns a batcher for an executor that can work on `parallel` batches without slowing any of them.
func newBatcher(config Config, x executor, parallel int, log *slog.Logger, m *Metrics) (*Batcher, error) {
	limits := schedule.Config{Executors: parallel, Depth: config.Queue, MaxDelay: config.MaxDelay}
	queue, err := schedule.New[Model, *request](limits, time.Now())
	if err != nil {
		return nil, err
	}
	return &Batcher{executor: x, log: log, metrics: m, busy: busyClock{workers: parallel}, queue: queue}, nil
}

// request is a queued or running task.
type request struct {
	ctx      context.Context
	model    Model
	task     Task
	opts     Options
	enqueued time.Time
	queued   schedule.Sample[Model, *request]
	fillTime time.Duration // fillTime is how long Task.Fill took. Only the worker accesses this field.
	reply    chan error    // reply receives the task's result. It is buffered, so the worker never blocks.
	// done is true once the reply has been sent and the task released. Only the worker accesses it.
	done bool
}

// Do runs task on model and waits for the result. It returns:
//   - inspection.ErrOverloaded immediately, if the queue is full;
//   - inspection.ErrDeadline as soon as the deadline cannot be met;
//   - inspection.ErrClosed, if the batcher is closed;
//   - any error from ctx, the task or the model.
//
// After an error the caller must not touch the task, because a worker may still be using it.
func (b *Batcher) Do(ctx context.Context, model Model, opts Options, task Task) error {
	req := newRequest(ctx, model, opts, task)
	b.mu.Lock()
	last, err := b.push(req)
	b.mu.Unlock()
	if err != nil {
		task.Release()
		return err
	}
	b.executor.wake(1)
	return b.await(ctx, req, last)
}

// Queued is a task that is passed to DoAll, which stores the outcome in Err.
type Queued struct {
	Task    Task
	Options Options
	Err     error
}

// DoAll is like Do for several tasks. It enqueues them atomically so that they can share a batch; otherwise an idle
// worker would start the first task on its own.
func (b *Batcher) DoAll(ctx context.Context, model Model, tasks []Queued) {
	requests := make([]*request, len(tasks))
	lastStarts := make([]time.Time, len(tasks))
	b.mu.Lock()
	for i, t := range tasks {
		requests[i] = newRequest(ctx, model, t.Options, t.Task)
		lastStarts[i], tasks[i].Err = b.push(requests[i])
	}
	b.mu.Unlock()
	b.executor.wake(len(tasks))
	for i, t := range tasks {
		if t.Err != nil {
			t.Task.Release()
			continue
		}
		tasks[i].Err = b.await(ctx, requests[i], lastStarts[i])
	}
}

func newRequest(ctx context.Context, model Model, opts Options, task Task) *request {
	req := &request{
		ctx:      ctx,
		model:    model,
		task:     task,
		opts:     opts,
		enqueued: time.Now(),
		reply:    make(chan error, 1),
	}
	req.queued = opts.toSample(model, req.enqueued)
	req.queued.Value = req
	return req
}

// await waits for the reply to a queued request. The argument `last` is the latest time at which the request can start
// and still meet its deadline.
func (b *Batcher) await(ctx context.Context, req *request, last time.Time) error {
	task := req.task
	var expiry <-chan time.Time
	var timer *time.Timer
	if !last.IsZero() {
		timer = b.timerAt(last)
		defer func() {
			timer.Stop()
			b.timers.Put(timer)
		}()
		expiry = timer.C
	}
	for {
		select {
		case err := <-req.reply:
			return err
		case <-ctx.Done():
			if b.remove(req) {
				task.Release()
			}
			return ctx.Err()
		case <-expiry:
			now := time.Now()
			retryAt, err := b.expire(req, now)
			if err != nil {
				task.Release()
				return err
			}
			if retryAt.IsZero() {
				// The request is already running. Wait for it, because even a late result is worth recording.
				expiry = nil
			} else {
				timer.Reset(retryAt.Sub(now))
			}
		}
	}
}

// timerAt returns a pooled timer that fires at t.
func (b *Batcher) timerAt(t time.Time) *time.Timer {
	timer, ok := b.timers.Get().(*time.Timer)
	if !ok {
		return time.NewTimer(time.Until(t))
	}
	timer.Reset(time.Until(t))
	return timer
}

var (
	errExpired = fmt.Errorf("waiting for a worker: %w", inspection.ErrDeadline)
	errDropped = fmt.Errorf("too late to be judged in time: %w", inspection.ErrDeadline)
)

// push queues a request. It returns the latest time at which the request can start and still meet its deadline, or zero
// if there is no deadline. The caller must hold b.mu.
func (b *Batcher) push(req *request) (last time.Time, err error) {
	if err := req.ctx.Err(); err != nil {
		return last, err
	}
	if b.closed {
		return last, fmt.Errorf("inference: %w", inspection.ErrClosed)
	}
	if req.opts.Reservation != nil {
		req.opts.Reservation.Remaining--
	}
	if !b.queue.Registered(req.model) {
		b.queue.Register(req.model, b.executor.priorCurve(req.model))
	}
	err = b.queue.Add(&req.queued, req.enqueued)
	switch {
	case errors.Is(err, inspection.ErrDeadline):
		return last, b.deadlineError(req, req.enqueued)
	case err != nil:
		b.metrics.refused.Inc()
		return last, err
	}
	b.metrics.depth.Inc()
	last, _ = b.queue.LastStart(&req.queued, req.enqueued)
	return last, nil
}

// deadlineError returns the error for a request that cannot meet its deadline, and increments the matching metric.
func (b *Batcher) deadlineError(req *request, now time.Time) error {
	if req.expired(now) {
		b.metrics.expired.Inc()
		return errExpired
	}
	b.metrics.dropped.WithLabelValues(req.opts.Priority.String()).Inc()
	return errDropped
}

func (req *request) expired(now time.Time) bool {
	return !req.opts.Deadline.IsZero() && !now.Before(req.opts.Deadline)
}

// cancelReason returns an error if the request has been cancelled or its deadline has passed.
func (req *request) cancelReason(now time.Time) error {
	if err := req.ctx.Err(); err != nil {
		return err
	}
	if req.expired(now) {
		return errExpired
	}
	return nil
}

// remove takes a request out of the queue. It returns false if a worker already has it.
func (b *Batcher) remove(req *request) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.queue.Remove(&req.queued) {
		return false
	}
	b.metrics.depth.Dec()
	return true
}

// expire checks whether a queued request can still meet its deadline. If not, expire removes the request and returns a
// deadline error. Otherwise retryAt says when to check again. A zero retryAt means that a worker already has the
// request.
func (b *Batcher) expire(req *request, now time.Time) (retryAt time.Time, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.queue.Expire(&req.queued, now) {
		b.metrics.depth.Dec()
		return retryAt, b.deadlineError(req, now)
	}
	if b.queue.Contains(&req.queued) {
		retryAt, _ = b.queue.LastStart(&req.queued, now)
	}
	return retryAt, nil
}

// stopAccepting makes push refuse further requests. It reports whether the batcher was still open.
func (b *Batcher) stopAccepting() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	wasOpen := !b.closed
	b.closed = true
	b.queue.Close()
	return wasOpen
}

func requestsOf(samples []*schedule.Sample[Model, *request]) (requests []*request) {
	for _, s := range samples {
		requests = append(requests, s.Value)
	}
	return requests
}
