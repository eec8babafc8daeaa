package inference

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// route runs the samples of one frame on one replica. If that is an accelerator and fails, they go on with the CPU.
type route struct {
	model      *loadedModel
	replica    *replica
	failedOver atomic.Bool
}

// newRoute chooses the replica for a frame. following holds its other tiles, if it has any.
func (l *loadedModel) newRoute(opts TaskOptions, following schedule.Reservation[Session]) *route {
	if len(l.placement.Load().replicas) == 0 {
		return &route{model: l, replica: l.cpu}
	}
	r, _ := l.chooseReplica(opts, following)
	return &route{model: l, replica: r}
}

// chooseReplica returns the preferred replica if it is idle, and otherwise the one that would finish the frame first.
// The CPU helps only with a worker that is free. A replica that has not been measured counts as the fastest, so that
// it will be.
func (l *loadedModel) chooseReplica(
	opts TaskOptions,
	following schedule.Reservation[Session],
) (best *replica, forecast inspection.Forecast) {
	for i, r := range l.activeReplicas() {
		f, idle := l.forecastOn(r, opts, following)
		if i == 0 && idle {
			return r, f
		}
		if i > 0 && r.device.isCPU() && !idle {
			continue // a queue at the workers would hold up the decoding for the accelerators
		}
		if i == 0 || f.Done() < forecast.Done() {
			best = r
			forecast = f
		}
	}
	return best, forecast
}

// forecastOn estimates when a replica would finish a frame, and reports whether its device could start at once.
func (l *loadedModel) forecastOn(
	r *replica,
	opts TaskOptions,
	following schedule.Reservation[Session],
) (f inspection.Forecast, idle bool) {
	run := r.device.batcher.Forecast(r.session, r.runOptions(opts), *r.runReservation(following))
	if r.device.isCPU() || !run.Known() {
		return run, run.Wait == 0
	}
	// The two stages form a pipeline: the device's queue gets shorter while the frame is decoded.
	stage := l.cpu.device.batcher.Forecast(stagingSession{}, opts, following)
	return inspection.Forecast{
		Wait:  stage.Wait + max(0, run.Wait-stage.Done()),
		Takes: stage.Takes + run.Takes,
		Each:  max(stage.Each, run.Each),
	}, run.Wait == 0
}

// stagedSource is the Source of samples that only need to be copied into a batch.
var stagedSource = schedule.Source{Format: inspection.FormatRaw}

// runOptions returns a sample's options in the queue of the replica's device.
func (r *replica) runOptions(opts TaskOptions) TaskOptions {
	if !r.device.isCPU() {
		opts.Source = stagedSource
		opts.Bytes = r.sampleBytes()
	}
	return opts
}

// runReservation returns a reservation for the queue of the replica's device.
func (r *replica) runReservation(p schedule.Reservation[Session]) *schedule.Reservation[Session] {
	p.Session = r.session
	if !r.device.isCPU() {
		p.Source = stagedSource
		p.Bytes = r.sampleBytes()
	}
	return &p
}

// reserve makes forecasts count samples that do will get later, until release is called.
func (t *route) reserve(p schedule.Reservation[Session]) (reserved *schedule.Reservation[Session], release func()) {
	reserved = t.replica.runReservation(p)
	return reserved, t.replica.device.batcher.Reserve(reserved)
}

// latestAdmission is Batcher.LatestAdmission on the route's device.
func (t *route) latestAdmission(opts TaskOptions) (time.Time, bool) {
	r := t.replica
	return r.device.batcher.LatestAdmission(r.session, r.runOptions(opts))
}

// device returns the ID of the device that finished the frame.
func (t *route) device() string {
	if t.failedOver.Load() {
		return CPU
	}
	return t.replica.device.ID
}

// do is Batcher.Do on the route's device. opts.Reservation must come from reserve.
//
// For an accelerator there are two stages. A worker decodes the sample into a staging buffer. The device's submitter
// then copies the buffers of a batch and runs it. So the device never waits for a decoder, and no worker for the
// device.
func (t *route) do(ctx context.Context, opts TaskOptions, task Task) error {
	r := t.replica
	if r.device.isCPU() {
		return r.run(ctx, opts, task)
	}
	defer task.Release()
	opts.Standing = schedule.Standing{} // an accelerator needs full batches more than fresh frames
	if opts.Reservation == nil {
		var release func()
		one := schedule.Reservation[Session]{
			Class:     opts.Class,
			Deadline:  opts.Deadline,
			Remaining: 1,
			Arrived:   true,
		}
		opts.Reservation, release = t.reserve(one)
		defer release()
	}
	latest := func() (time.Time, bool) { return t.latestAdmission(opts) }
	if err := r.stagingSlots.acquire(ctx, opts, latest); err != nil {
		r.device.batcher.metrics.countRejection(opts.Class, err)
		return err
	}
	defer r.stagingSlots.release(opts.slotClass())
	buffer, slots := r.stagingBuffer()
	defer r.buffers.Put(buffer)
	if err := t.stage(ctx, opts, task, slots); err != nil {
		return err
	}
	return t.runOrFailOver(ctx, opts, task, slots)
}

// doAll is do for several samples at the same time.
func (t *route) doAll(ctx context.Context, tasks []queuedTask) {
	r := t.replica
	if r.device.isCPU() {
		r.device.batcher.doAll(ctx, r.session, tasks)
		for _, q := range tasks {
			if q.err == nil {
				r.device.samples.Inc()
			}
		}
		return
	}
	var wg sync.WaitGroup
	for i, q := range tasks {
		wg.Go(func() {
			tasks[i].err = inspection.CatchPanic(func() error { return t.do(ctx, q.opts, q.task) })
		})
	}
	wg.Wait()
}

// runOrFailOver runs a staged sample on the accelerator, and on the CPU if that run fails or hangs.
func (t *route) runOrFailOver(ctx context.Context, opts TaskOptions, task Task, slots [][]byte) error {
	r := t.replica
	var deviceErr error
	if !t.failedOver.Load() {
		onDevice, cancel := cancelledWith(ctx, r.live)
		wasRead, err := runStaged(onDevice, r, r.runOptions(opts), task, slots)
		cancel()
		refused := errors.Is(err, inspection.ErrDeadline) || errors.Is(err, inspection.ErrOverloaded)
		if wasRead || refused || ctx.Err() != nil {
			return err
		}
		deviceErr = err
		t.failedOver.Store(true)
	}
	_, err := runStaged(ctx, t.model.cpu, TaskOptions{Class: opts.Class, Deadline: opts.Deadline}, task, slots)
	onlyThisSample := deviceErr != nil && r.live.Err() == nil && !errors.Is(deviceErr, inspection.ErrClosed)
	if err == nil && onlyThisSample && r.failures.add(deviceErr) {
		r.device.log.Warn(
			"an image failed on the device and was judged on the CPU; the model's status counts further ones",
			"model", t.model.ref.Name, "version", t.model.ref.Version, "error", deviceErr,
		)
	}
	return err
}

// run is Batcher.Do with the replica's session.
func (r *replica) run(ctx context.Context, opts TaskOptions, task Task) error {
	err := r.device.batcher.Do(ctx, r.session, opts, task)
	if err == nil {
		r.device.samples.Inc()
	}
	return err
}

// stagingBuffer returns memory for one sample, and its part for each input.
func (r *replica) stagingBuffer() (buffer *[]byte, slots [][]byte) {
	const alignment = 64 // of each input, as in a Batch
	buffer, ok := r.buffers.Get().(*[]byte)
	if !ok {
		memory := make([]byte, r.sampleBytes()+alignment*len(r.inputBytes))
		buffer = &memory
	}
	at := 0
	for _, n := range r.inputBytes {
		slots = append(slots, (*buffer)[at:at+n:at+n])
		at += (n + alignment - 1) / alignment * alignment
	}
	return buffer, slots
}

// stage has a worker fill slots. When it returns, no worker uses the task or the slots.
func (t *route) stage(ctx context.Context, opts TaskOptions, task Task, slots [][]byte) error {
	opts.Deadline, _ = t.latestAdmission(opts)
	opts.Following = 0
	opts.Reservation = nil
	s := &stagingTask{
		task:  task,
		slots: slots,
		done:  make(chan struct{}),
	}
	err := t.model.cpu.device.batcher.Do(ctx, stagingSession{}, opts, s)
	<-s.done
	return err
}

// stagingSession is the no-op session under which the workers decode samples for an accelerator.
type stagingSession struct{ backgroundSession }

// stagingCurve says that a stagingSession costs nothing beyond the decoding, which the queue predicts by itself.
var stagingCurve = schedule.Curve{{Size: 1, Expected: time.Microsecond, P99: time.Microsecond}}

// stagingTask calls another task's Fill with a staging buffer.
type stagingTask struct {
	task  Task
	slots [][]byte
	done  chan struct{} // closed by Release
}

// Fill implements Task.
func (s *stagingTask) Fill(worker int, _ [][]byte) error {
	return s.task.Fill(worker, s.slots)
}

// Read implements Task.
func (s *stagingTask) Read([]decode.Output, int, time.Time, time.Time) error {
	return nil
}

// Release implements Task.
func (s *stagingTask) Release() { close(s.done) }

// runStaged runs a staged sample on a replica, and reports whether the task's Read was called. When it returns, the
// batcher no longer uses the task or the slots, even if the sample is part of a run that hangs.
func runStaged(
	ctx context.Context,
	r *replica,
	opts TaskOptions,
	task Task,
	slots [][]byte,
) (wasRead bool, err error) {
	s := &stagedSample{task: task, slots: slots}
	err = r.run(ctx, opts, s)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.task = nil
	s.slots = nil
	if s.wasRead && ctx.Err() != nil {
		return true, s.readErr // the result came together with the cancellation
	}
	return s.wasRead, err
}

// stagedSample is the Task that copies a staged sample into a batch, and passes the outputs on to the frame's task.
type stagedSample struct {
	mu      sync.Mutex
	task    Task // nil once the caller has gone
	slots   [][]byte
	wasRead bool
	readErr error
}

// Fill implements Task.
func (s *stagedSample) Fill(_ int, slots [][]byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.task == nil {
		return context.Canceled
	}
	for i, slot := range slots {
		copy(slot, s.slots[i])
	}
	return nil
}

// Read implements Task.
func (s *stagedSample) Read(outs []decode.Output, at int, start, end time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.task == nil {
		return context.Canceled
	}
	s.wasRead = true
	s.readErr = errUnfinished // stays if Read panics
	s.readErr = s.task.Read(outs, at, start, end)
	return s.readErr
}

// Release implements Task.
func (s *stagedSample) Release() {}
