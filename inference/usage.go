package inference

import (
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// Usage contains the totals of an engine's work since its start. Subtract two readings to get rates and means.
type Usage struct {
	Frames uint64 // Frames counts the judged frames of all priorities.
	// ProductionFrames leaves out low-priority frames, such as those of a replay, because they are meant to wait.
	ProductionFrames uint64
	Wait             time.Duration // Wait is the total time that the production frames spent in queues.
	Batches          uint64        // Batches counts the tensor batches that models have run.
	Samples          uint64        // Samples counts the samples in all batches, without padding.
	// Busy is how long each usable device has worked, keyed by device ID. For the CPU, it is the mean over the threads.
	// For example, if one of four threads works for 2 s, Busy grows by 0.5 s.
	Busy map[string]time.Duration
	// BusyFor is how long each device has worked for each production line, keyed by device ID and then by line. A line
	// is forgotten after an hour without frames.
	BusyFor map[string]map[string]time.Duration
}

// Usage returns the totals of the engine's work. It is cheap, and never waits for a device.
func (e *Engine) Usage() Usage {
	t := &e.metrics.totals
	u := Usage{
		Frames:           t.frames.Load(),
		ProductionFrames: t.productionFrames.Load(),
		Wait:             time.Duration(t.wait.Load()),
		Busy:             map[string]time.Duration{},
		BusyFor:          map[string]map[string]time.Duration{},
	}
	u.Batches, u.Samples = e.metrics.batches.Totals()
	for id, b := range e.devices.Batchers() {
		u.Busy[id] = b.Busy()
		u.BusyFor[id] = map[string]time.Duration{}
		for _, use := range b.Uses() {
			u.BusyFor[id][use.Line] = use.Total
		}
	}
	return u
}

// usageTotals has the counters behind Usage. Unlike the Prometheus series of a model, they outlive the model.
type usageTotals struct {
	frames, productionFrames atomic.Uint64

	wait atomic.Int64 // nanoseconds
}

func (t *usageTotals) addFrame(job *inspection.Job, wait time.Duration) {
	t.frames.Add(1)
	if isProduction(job) {
		t.productionFrames.Add(1)
		t.wait.Add(int64(wait))
	}
}

func isProduction(job *inspection.Job) bool {
	return job.Trial == nil && !schedule.Yields(job.Priority, job.Deadline)
}
