package inference

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// dispatcher sends all tiles or regions of one frame to the same copy of a model. If that copy is on an accelerator and
// fails, the work fails over to the CPU. If OpenVINO fails on the CPU, the work fails over to ONNX Runtime.
type dispatcher struct {
	model      *loadedModel
	replica    *replica
	failedOver atomic.Bool
}

// newDispatcher chooses the device that will run the model for a frame. The argument `following` describes the frame's
// remaining tiles, if any.
func (l *loadedModel) newDispatcher(opts TaskOptions, following schedule.Reservation[backend.Session]) *dispatcher {
	if len(l.placement.Load().replicas) == 0 {
		return &dispatcher{model: l, replica: l.onCPU()}
	}
	r, _ := l.chooseReplica(opts, following)
	return &dispatcher{model: l, replica: r}
}

// chooseReplica picks the device for a frame, and returns the model's replica on that device. If the preferred device
// is busy, it picks the device that would finish first. The CPU takes work from an accelerator only if a CPU worker is
// free. A device that has never been timed counts as the fastest, so that it gets a frame to time.
func (l *loadedModel) chooseReplica(
	opts TaskOptions,
	following schedule.Reservation[backend.Session],
) (best *replica, forecast inspection.Forecast) {
	for i, r := range l.activeReplicas() {
		f, idle := l.forecastOn(r, opts, following)
		if i == 0 && idle {
			return r, f
		}
		if i > 0 && r.device.isCPU() && !idle {
			continue // Skip the busy CPU, because it also has to decode the frames for the accelerators.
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
	following schedule.Reservation[backend.Session],
) (f inspection.Forecast, idle bool) {
	run := r.device.batcher.Forecast(r.session, r.runOptions(opts), *r.runReservation(following))
	if r.device.isCPU() || !run.Known() {
		return run, run.Wait == 0
	}
	// The CPU decodes this frame while the device is still busy with earlier frames. Subtract that overlap from the
	// wait for the device.
	stage := l.cpu.device.batcher.Forecast(stagingSession{}, opts, following)
	return inspection.Forecast{
		Wait:  stage.Wait + max(0, run.Wait-stage.Done()),
		Takes: stage.Takes + run.Takes,
		Each:  max(stage.Each, run.Each),
	}.WithGuestLimitOf(run).WithGuestLimitOf(stage), run.Wait == 0
}

// stagedSource tells the scheduler that a sample is already preprocessed, and only needs to be copied into a batch.
var stagedSource = schedule.Source{Format: inspection.FormatRaw}

// runOptions adapts opts to the replica's device. Samples reach an accelerator already decoded, so there the scheduler
// should allow time for copying a sample, not for decoding it.
func (r *replica) runOptions(opts TaskOptions) TaskOptions {
	if !r.device.isCPU() {
		opts.Source = stagedSource
		opts.Bytes = r.sampleBytes()
	}
	return opts
}

// runReservation returns a copy of p that reserves capacity on this replica. For an accelerator, it marks the samples
// as already preprocessed.
func (r *replica) runReservation(p schedule.Reservation[backend.Session]) *schedule.Reservation[backend.Session] {
	p.Session = r.session
	if !r.device.isCPU() {
		p.Source = stagedSource
		p.Bytes = r.sampleBytes()
	}
	return &p
}

// reserve tells the scheduler about samples that will be passed to dispatcher.do later. Forecasts allow for these samples
// until the returned function is called.
func (t *dispatcher) reserve(
	p schedule.Reservation[backend.Session],
) (reserved *schedule.Reservation[backend.Session], release func()) {
	reserved = t.replica.runReservation(p)
	return reserved, t.replica.device.batcher.Reserve(reserved)
}

// latestAdmission returns the last time at which a task could be queued on the dispatcher's device and still meet its
// deadline. It returns false if the task has no deadline.
func (t *dispatcher) latestAdmission(opts TaskOptions) (time.Time, bool) {
	r := t.replica
	return r.device.batcher.LatestAdmission(r.session, r.runOptions(opts))
}

// device returns the ID of the device that finished the frame.
func (t *dispatcher) device() string {
	if t.failedOver.Load() {
		return backend.CPU
	}
	return t.replica.device.ID
}

// variant returns the name of the graph that finished the frame.
func (t *dispatcher) variant() string {
	if t.failedOver.Load() {
		return t.model.cpu.dependable().graph
	}
	return t.replica.graph
}

// mark records in opts which model a task belongs to, and who rescues it if its run fails.
func (t *dispatcher) mark(opts *TaskOptions) {
	opts.model = t.model.ref.Name
	if t.replica.standby != nil {
		opts.rescuer = t
	}
}

// do runs a task on the dispatcher's device, like Batcher.Do. opts.Reservation, if set, must come from reserve.
//
// On an accelerator there are two stages. A CPU worker decodes the sample into a staging buffer, and then the device's
// worker copies the buffers into a batch and runs it. This way decoding and inference do not block each other.
func (t *dispatcher) do(ctx context.Context, opts TaskOptions, task Task) error {
	r := t.replica
	t.mark(&opts)
	if r.device.isCPU() && opts.editor != nil {
		return opts.editor.run(ctx, t, opts, task)
	}
	if r.device.isCPU() {
		return r.run(ctx, opts, task)
	}
	defer task.Release()
	// Clear Standing, so that the scheduler does not reorder frames under overload. On an accelerator, filling batches
	// matters more.
	opts.Standing = schedule.Standing{}
	if opts.Reservation == nil {
		var release func()
		one := opts.reservation(1)
		one.Arrived = true
		opts.Reservation, release = t.reserve(one)
		defer release()
	}
	latest := func() (time.Time, bool) { return t.latestAdmission(opts) }
	if err := r.stagingSlots.acquire(ctx, opts, latest); err != nil {
		r.device.batcher.metrics.countRejection(opts.Priority, err)
		return err
	}
	defer r.stagingSlots.release(opts)
	buffer, slots := r.stagingBuffer()
	defer r.buffers.Put(buffer)
	if err := t.stage(ctx, opts, task, slots); err != nil {
		return err
	}
	return t.runOrFailOver(ctx, opts, task, slots)
}

// doAll is like do, but runs one or more tasks of a frame concurrently.
func (t *dispatcher) doAll(ctx context.Context, tasks []queuedTask) {
	r := t.replica
	if r.device.isCPU() && tasks[0].opts.editor == nil {
		for i := range tasks {
			t.mark(&tasks[i].opts)
		}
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

// runOrFailOver runs a preprocessed sample on the accelerator. If the accelerator fails or hangs, the sample is run
// again on the CPU.
func (t *dispatcher) runOrFailOver(ctx context.Context, opts TaskOptions, task Task, slots [][]byte) error {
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
	onCPU := opts.ofFrame()
	onCPU.model = opts.model
	_, err := runStaged(ctx, t.model.cpu.dependable(), onCPU, task, slots)
	onlyThisSample := deviceErr != nil && r.live.Err() == nil && !errors.Is(deviceErr, inspection.ErrClosed)
	if err == nil && onlyThisSample && r.failures.add(deviceErr) == 1 {
		r.device.log.Warn(
			"an image failed on the device and was judged on the CPU; the model's status counts further failures",
			"model", t.model.ref.Name, "version", t.model.ref.Version, "error", deviceErr,
		)
	}
	return err
}

// run calls Batcher.Do with the replica's session.
func (r *replica) run(ctx context.Context, opts TaskOptions, task Task) error {
	err := r.device.batcher.Do(ctx, r.session, opts, task)
	if err == nil {
		r.device.samples.Inc()
	}
	return err
}

// stagingBuffer returns a buffer for one sample, and a slice of that buffer for each model input.
func (r *replica) stagingBuffer() (buffer *[]byte, slots [][]byte) {
	const alignment = 64 // align each input in the same way as a Batch does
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

// stage preprocesses a sample for an accelerator or a trial, by running task.Fill on a CPU worker. The tensors are
// written to `slots`. Once stage has returned, no worker uses the task or the slots.
func (t *dispatcher) stage(ctx context.Context, opts TaskOptions, task Task, slots [][]byte) error {
	opts.Deadline, _ = t.latestAdmission(opts)
	opts.Following = 0
	opts.Continues = false
	opts.Reservation = nil
	opts.rescuer = nil
	s := &stagingTask{
		task:  task,
		slots: slots,
		done:  make(chan struct{}),
	}
	err := opts.stagingBatcher(t.model.cpu.device.batcher).Do(ctx, stagingSession{}, opts, s)
	<-s.done
	return err
}

// stagingSession is a Session that runs no model. It is used to queue the CPU work of decoding samples for an
// accelerator.
type stagingSession struct{ backgroundSession }

// stagingCurve tells the scheduler that running a stagingSession takes almost no time. The real cost is decoding the
// image, which the scheduler predicts separately.
var stagingCurve = schedule.Curve{{Size: 1, Expected: time.Microsecond, P99: time.Microsecond}}

// stagingTask wraps a task so that its Fill method writes to a temporary buffer instead of a batch.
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

// runStaged runs the model on a sample that has already been preprocessed into `slots`. It reports whether task.Read
// was called. Once runStaged has returned, the batcher no longer uses the task or the slots, even if the device has
// hung.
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
		return true, s.readErr // The result arrived just as ctx was cancelled. Keep the result.
	}
	return s.wasRead, err
}

// stagedSample is the Task for a sample that has already been preprocessed. It copies the tensors into a batch, and
// passes the model's outputs to the original task.
type stagedSample struct {
	mu      sync.Mutex
	task    Task // nil once runStaged has returned
	slots   [][]byte
	wasRead bool
	readErr error
}

var _ prefillableTask = (*stagedSample)(nil)

func (s *stagedSample) allowPrefill() {}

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
	s.readErr = errUnfinished // Set an error first, so that a panic in Read counts as a failure.
	s.readErr = s.task.Read(outs, at, start, end)
	return s.readErr
}

// Release implements Task.
func (s *stagedSample) Release() {}
