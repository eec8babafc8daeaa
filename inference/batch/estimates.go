package batch

import (
	"time"

	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// LatestAdmission returns the last time at which a task could be queued and still meet its deadline, or false if the
// task has no deadline. The estimate changes as more runs are measured.
func (b *Batcher) LatestAdmission(model Model, opts Options) (time.Time, bool) {
	now := time.Now()
	s := opts.toSample(model, now)
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.queue.LatestAdmission(&s, now)
}

// Forecast estimates when a frame would finish if it were queued now. The argument opts describes the frame's first
// task, and `following` describes the rest. The result is zero until the model's run time has been measured.
func (b *Batcher) Forecast(
	model Model,
	opts Options,
	following Reservation,
) inspection.Forecast {
	now := time.Now()
	s := opts.toSample(model, now)
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.queue.Forecast(&s, following, now)
}

// Reserve tells the scheduler about samples that will be queued later. Forecasts allow for these samples until the
// returned function is called.
func (b *Batcher) Reserve(p *Reservation) (release func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queue.Reserve(p)
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.queue.Release(p)
	}
}

// SetCurve gives the scheduler a model's profiled run time for each batch size. The scheduler refines these times as
// it observes real runs. The error wraps inspection.ErrInvalid.
func (b *Batcher) SetCurve(model Model, c schedule.Curve) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.queue.SetCurve(model, c, time.Now())
}

// Curve returns the model's estimated run time for each batch size. It returns false if nothing has been measured
// yet.
func (b *Batcher) Curve(model Model) (schedule.Curve, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.queue.Curve(model)
}

// Unregister makes the scheduler forget a model's run times. Call it when the model is no longer used.
func (b *Batcher) Unregister(model Model) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queue.Unregister(model)
}

// Depth returns the number of queued samples, without those that yield (see schedule.Yields).
func (b *Batcher) Depth() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.queue.Len() - b.queue.Yielding()
}

// Uses returns each production line's use of the batcher's device.
func (b *Batcher) Uses() []schedule.Use {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.queue.Uses(time.Now())
}

// Busy returns how long the device has worked. For a CPU, that is the mean over the workers.
func (b *Batcher) Busy() time.Duration { return b.busy.elapsed() }
