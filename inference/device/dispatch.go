package device

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
)

// Dispatcher sends all tiles or regions of one frame to the same copy of a model. If that copy is on an accelerator and
// fails, the work fails over to the CPU. If OpenVINO fails on the CPU, the work fails over to ONNX Runtime.
type Dispatcher struct {
	model       *Model
	replica     replica
	standby     *cpuReplica // standby takes over after a failure.
	isAudit     bool
	failedOver  atomic.Bool
	accelerated atomic.Bool // accelerated is true if an accelerator has answered for a sample.
}

// Dispatch chooses the device that will run the model for a frame. The argument `following` describes the frame's
// remaining tiles, if any.
func (m *Model) Dispatch(opts batch.Options, following batch.Reservation) *Dispatcher {
	if len(m.placement.Load().onLanes) == 0 {
		return &Dispatcher{model: m, replica: m.onCPU(), standby: m.cpu.dependable()}
	}
	r, _ := m.chooseReplica(m.activeReplicas(), opts, following)
	return &Dispatcher{model: m, replica: r, standby: m.cpu.dependable()}
}

// Forecast estimates when the device that Dispatch would choose would finish a frame.
func (m *Model) Forecast(opts batch.Options, following batch.Reservation) inspection.Forecast {
	_, f := m.chooseReplica(m.activeReplicas(), opts, following)
	return f
}

// chooseReplica picks the device for a frame, and returns the model's replica on that device. If the preferred device
// is busy, it picks the device that would finish first. The CPU takes work from an accelerator only if a CPU worker is
// free. A device that has never been timed counts as the fastest, so that it gets a frame to time.
func (m *Model) chooseReplica(
	active []replica,
	opts batch.Options,
	following batch.Reservation,
) (best replica, forecast inspection.Forecast) {
	for i, r := range active {
		f, idle := r.forecast(opts, following)
		if i == 0 && idle {
			return r, f
		}
		if i > 0 && r.state().device == m.cpu.device && !idle {
			continue // Skip the busy CPU, because it also has to decode the frames for the accelerators.
		}
		if i == 0 || f.Done() < forecast.Done() {
			best = r
			forecast = f
		}
	}
	return best, forecast
}

// Specs describes the inputs that a task's Fill must write. They differ from Model.Specs if the device takes bytes.
func (t *Dispatcher) Specs() []imaging.Spec { return t.replica.state().specs }

// SamplesInFlight returns how many of the frame's samples must be queued at a time to keep the device busy.
func (t *Dispatcher) SamplesInFlight() int { return t.replica.samplesInFlight() }

// LargestBatch returns the largest batch size of the device.
func (t *Dispatcher) LargestBatch() int { return slices.Max(t.replica.queued().BatchSizes()) }

// Reserve tells the scheduler about samples that will be passed to Do later. Forecasts allow for these samples until
// the returned function is called.
func (t *Dispatcher) Reserve(p batch.Reservation) (reserved *batch.Reservation, release func()) {
	p.Session = t.replica.queued()
	p.Bytes = t.replica.decodeBytes(p.Bytes)
	return &p, t.replica.state().device.batcher.Reserve(&p)
}

// LatestAdmission returns the last time at which a task could be queued on the dispatcher's device and still meet its
// deadline. It returns false if the task has no deadline.
func (t *Dispatcher) LatestAdmission(opts batch.Options) (time.Time, bool) {
	opts.Bytes = t.replica.decodeBytes(opts.Bytes)
	return t.replica.state().device.batcher.LatestAdmission(t.replica.queued(), opts)
}

// FailedOver reports whether any of the frame's samples ran elsewhere than planned.
func (t *Dispatcher) FailedOver() bool { return t.failedOver.Load() }

// Device returns the ID of the accelerator that has judged any of the frame's samples, and otherwise that of the CPU.
// An accelerator that failed half way is named too, so that the part can be found if its answers turn out to be wrong.
func (t *Dispatcher) Device() string {
	if t.accelerated.Load() {
		return t.replica.state().device.ID
	}
	return backend.CPU
}

// Variant returns the name of the graph that finished the frame.
func (t *Dispatcher) Variant() string {
	if t.failedOver.Load() {
		return t.standby.graph
	}
	return t.PlannedVariant()
}

// PlannedVariant returns the name of the graph that began the frame.
func (t *Dispatcher) PlannedVariant() string { return t.replica.state().graph }

// Do runs a task on the dispatcher's device, like batch.Batcher.Do. opts.Reservation, if set, must come from Reserve.
func (t *Dispatcher) Do(ctx context.Context, opts batch.Options, task batch.Task) error {
	opts.ModelName = t.model.Source.Ref.Name
	return t.replica.do(ctx, t, opts, task)
}

// DoAll is like Do, but runs one or more tasks of a frame concurrently.
func (t *Dispatcher) DoAll(ctx context.Context, tasks []batch.Queued) {
	for i := range tasks {
		tasks[i].Options.ModelName = t.model.Source.Ref.Name
	}
	t.replica.doAll(ctx, t, tasks)
}

// doEach is DoAll for a replica that queues each task when it has been staged. Waiting for all of them would hold
// buffers that another frame waits for.
func (t *Dispatcher) doEach(ctx context.Context, tasks []batch.Queued) {
	var wg sync.WaitGroup
	for i, q := range tasks {
		wg.Go(func() {
			tasks[i].Err = inspection.CatchPanic(func() error { return t.Do(ctx, q.Options, q.Task) })
		})
	}
	wg.Wait()
}
