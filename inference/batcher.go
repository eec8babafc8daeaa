package inference

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// BatcherConfig configures a Batcher.
type BatcherConfig struct {
	// Workers is the number of batches that are filled and run concurrently. It must be at least 1. The scheduler
	// assumes that workers run in parallel, so use a single worker for a device that runs one batch at a time.
	Workers int
	// Queue is the maximum number of waiting samples in each priority. It must be at least 1.
	Queue int
	// MaxDelay is how long a partial batch may wait for more samples. 0 disables waiting.
	MaxDelay time.Duration
	// Yield locks each worker to an OS thread with a lower priority; see imaging.LowerThreadPriority.
	Yield bool
	// WrapFill, if it is set, makes each call of Task.Fill, for example on another thread.
	WrapFill func(fill func() error) error
	// FirstWorker is added to the worker's index that Task.Fill receives, so that two batchers use different buffers.
	FirstWorker int
	// ReadAsync reads the results of a batch in other goroutines, so that the worker can start the next batch.
	ReadAsync bool
	// Prefill fills the next batch while the present batch runs; see prefiller. It requires a single worker.
	Prefill bool
}

// Task is the work for one sample, which is one image in a batch. The batcher calls Fill and then Read, each at most
// once and never concurrently. Finally the batcher calls Release exactly once. A prefillableTask has looser rules.
type Task interface {
	// Fill writes the sample into its slot of each input tensor. worker is the index of the calling worker.
	Fill(worker int, slots [][]byte) error
	// Read extracts this sample's result from the batch's outputs. The argument `at` is the sample's index in the
	// batch. The model ran from `start` to `end`.
	Read(outs []decode.Output, at int, start, end time.Time) error
	// Release frees the task's resources.
	Release()
}

// TaskOptions describes a task's priority, deadline and cost to the scheduler.
type TaskOptions struct {
	Priority inspection.Priority
	Line     string // Line names the production line whose share of the device the task uses.
	Origin   inspection.Origin
	Deadline time.Time // zero if the task has no deadline
	// Source and Bytes are used to predict how long Fill will spend decoding the image. Bytes is 0 if there is nothing
	// to decode.
	Source schedule.Source
	Bytes  int
	// Following is how many more tasks the same frame will queue later, for example one for each remaining tile.
	Following int
	// Continues is true if the frame queues its next step as soon as this task has run.
	Continues bool
	SavesCPU  bool // see schedule.Sample
	// Standing summarises how often the frame's line and camera have recently missed deadlines. An overloaded node uses
	// it to treat the cameras of a line fairly.
	Standing schedule.Standing
	// Reservation is the capacity that was reserved for this sample before it was queued, or nil.
	Reservation *schedule.Reservation[backend.Session]

	editor *editorLane // editor is nil unless the task belongs to a trial in the recipe editor.
	model  string      // model is the name of the task's model in the metrics, or "" if the task has no model.
	// rescuer is set if a standby takes over when the task's run fails.
	rescuer *dispatcher
}

func (o TaskOptions) yields() bool { return schedule.Yields(o.Priority, o.Deadline) }

// ofFrame returns only those options that all tasks of a frame have in common.
func (o TaskOptions) ofFrame() TaskOptions {
	return TaskOptions{Priority: o.Priority, Line: o.Line, Origin: o.Origin, Deadline: o.Deadline}
}

// reservation returns a reservation for n tasks with these options.
func (o TaskOptions) reservation(n int) schedule.Reservation[backend.Session] {
	return schedule.Reservation[backend.Session]{
		Priority:  o.Priority,
		Line:      o.Line,
		Deadline:  o.Deadline,
		Source:    o.Source,
		Bytes:     o.Bytes,
		Remaining: n,
	}
}

// Batcher implements dynamic batching: it queues samples, groups the samples of one session into batches, and returns
// each result to its caller. schedule.Queue decides what runs next. A sample is not started if it has been cancelled or
// cannot meet its deadline, but once started it always runs to completion.
type Batcher struct {
	config  BatcherConfig
	log     *slog.Logger
	metrics *metrics
	busy    busyClock
	// wake signals idle workers that there is new work. It buffers one signal for each worker.
	wake    chan struct{}
	quit    chan struct{}
	workers sync.WaitGroup
	timers  sync.Pool // stopped timers, kept for reuse

	mu     sync.Mutex
	queue  *schedule.Queue[backend.Session, *request]
	closed bool
	// allThreadsTaken is true while one worker runs a batch on all threads. The other workers wait until that batch has
	// finished.
	allThreadsTaken bool
	threadsFreed    *sync.Cond
	// unanswered counts the requests that workers are processing. A worker decrements it before replying, so that the
	// worker already counts as free when the caller sends its next request.
	unanswered int
	// saturated is the last time at which there were enough requests to occupy every worker.
	saturated time.Time
}

// request is a queued or running task.
type request struct {
	ctx      context.Context
	session  backend.Session
	task     Task
	opts     TaskOptions
	enqueued time.Time
	queued   schedule.Sample[backend.Session, *request]
	fillTime time.Duration // fillTime is how long Task.Fill took. Only the worker accesses this field.
	reply    chan error    // reply receives the task's result. It is buffered, so the worker never blocks.
	// done is true once the reply has been sent and the task released. Only the worker accesses it.
	done bool
}

// newBatcher starts the workers; Close stops them.
func newBatcher(config BatcherConfig, log *slog.Logger, m *metrics) (*Batcher, error) {
	if config.Workers < 1 {
		return nil, fmt.Errorf("%w: %d workers: give at least 1", inspection.ErrInvalid, config.Workers)
	}
	queue, err := schedule.New[backend.Session, *request](
		schedule.Config{
			Executors: config.Workers,
			Depth:     config.Queue,
			MaxDelay:  config.MaxDelay,
			Prefill:   config.Prefill,
		},
		time.Now(),
	)
	if err != nil {
		return nil, err
	}
	b := &Batcher{
		config:  config,
		log:     log,
		metrics: m,
		busy:    busyClock{workers: config.Workers},
		queue:   queue,
		wake:    make(chan struct{}, config.Workers),
		quit:    make(chan struct{}),
	}
	b.threadsFreed = sync.NewCond(&b.mu)
	for i := range config.Workers {
		w := &worker{batcher: b, id: i}
		w.prefiller.worker = w
		b.workers.Go(w.run)
	}
	return b, nil
}

// Do runs task on session and waits for the result. It returns:
//   - inspection.ErrOverloaded immediately, if the queue is full;
//   - inspection.ErrDeadline as soon as the deadline cannot be met;
//   - inspection.ErrClosed, if the batcher is closed;
//   - any error from ctx, the task or the model.
//
// After an error the caller must not touch the task, because a worker may still be using it.
func (b *Batcher) Do(ctx context.Context, session backend.Session, opts TaskOptions, task Task) error {
	req := newRequest(ctx, session, opts, task)
	b.mu.Lock()
	last, err := b.push(req)
	b.mu.Unlock()
	if err != nil {
		task.Release()
		return err
	}
	return b.await(ctx, req, last)
}

// queuedTask is a task that is passed to doAll, which stores the outcome in err.
type queuedTask struct {
	task Task
	opts TaskOptions
	err  error
}

// doAll is like Do for several tasks. It enqueues them atomically so that they can share a batch; otherwise an idle
// worker would start the first task on its own.
func (b *Batcher) doAll(ctx context.Context, session backend.Session, tasks []queuedTask) {
	requests := make([]*request, len(tasks))
	lastStarts := make([]time.Time, len(tasks))
	b.mu.Lock()
	for i, t := range tasks {
		requests[i] = newRequest(ctx, session, t.opts, t.task)
		lastStarts[i], tasks[i].err = b.push(requests[i])
	}
	b.mu.Unlock()
	for i, t := range tasks {
		if t.err != nil {
			t.task.Release()
			continue
		}
		tasks[i].err = b.await(ctx, requests[i], lastStarts[i])
	}
}

func newRequest(ctx context.Context, session backend.Session, opts TaskOptions, task Task) *request {
	req := &request{
		ctx:      ctx,
		session:  session,
		task:     task,
		opts:     opts,
		enqueued: time.Now(),
		reply:    make(chan error, 1),
	}
	req.queued = opts.toSample(session, req.enqueued)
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

// toSample builds the queue entry for a task.
func (o TaskOptions) toSample(session backend.Session, arrival time.Time) schedule.Sample[backend.Session, *request] {
	return schedule.Sample[backend.Session, *request]{
		Session:   session,
		Priority:  o.Priority,
		Line:      o.Line,
		Origin:    o.Origin,
		Deadline:  o.Deadline,
		Arrival:   arrival,
		Source:    o.Source,
		Bytes:     o.Bytes,
		Following: o.Following,
		Continues: o.Continues,
		SavesCPU:  o.SavesCPU,
		Standing:  o.Standing,
	}
}

// LatestAdmission returns the last time at which a task could be queued and still meet its deadline, or false if the
// task has no deadline. The estimate changes as more runs are measured.
func (b *Batcher) LatestAdmission(session backend.Session, opts TaskOptions) (time.Time, bool) {
	now := time.Now()
	s := opts.toSample(session, now)
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.queue.LatestAdmission(&s, now)
}

// Forecast estimates when a frame would finish if it were queued now. The argument opts describes the frame's first
// task, and `following` describes the rest. The result is zero until the session's run time has been measured.
func (b *Batcher) Forecast(
	session backend.Session,
	opts TaskOptions,
	following schedule.Reservation[backend.Session],
) inspection.Forecast {
	now := time.Now()
	s := opts.toSample(session, now)
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.queue.Forecast(&s, following, now)
}

// Reserve tells the scheduler about samples that will be queued later. Forecasts allow for these samples until the
// returned function is called.
func (b *Batcher) Reserve(p *schedule.Reservation[backend.Session]) (release func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queue.Reserve(p)
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.queue.Release(p)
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
	if !b.queue.Registered(req.session) {
		b.queue.Register(req.session, priorCurve(req.session))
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
	select {
	case b.wake <- struct{}{}:
	default: // every worker has a wake-up pending
	}
	last, _ = b.queue.LastStart(&req.queued, req.enqueued)
	return last, nil
}

// priorCurve guesses how a model's run time grows with the batch size, until real measurements are available.
// On a CPU, the time is about proportional to the batch size. We measured 22.7 ms per frame at size 1, and 23.1 ms at
// size 4. On other devices, each batch has a large fixed overhead.
func priorCurve(s backend.Session) schedule.Curve {
	if s.Device() == backend.CPU {
		return schedule.ProportionalCurve(s.BatchSizes())
	}
	return schedule.OverheadCurve(s.BatchSizes())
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

// Close stops accepting tasks and waits for the workers to exit. Queued tasks are still run if they can meet their
// deadlines. Close is idempotent.
func (b *Batcher) Close() {
	b.mu.Lock()
	if !b.closed {
		b.closed = true
		b.queue.Close()
		close(b.quit)
	}
	b.mu.Unlock()
	b.workers.Wait()
}
