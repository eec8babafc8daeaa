package inference

import (
	"maps"
	"slices"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// Load returns how busy the engine is now. It is cheap.
func (e *Engine) Load() inspection.Load {
	load := inspection.Load{Threads: e.threads}
	e.mu.Lock()
	for _, in := range e.instances {
		load.InFlight += in.jobs
	}
	loaded := slices.Collect(maps.Values(e.loaded))
	e.mu.Unlock()
	for _, d := range e.devices {
		if d.batcher != nil {
			load.Waiting += d.batcher.depth()
		}
	}
	// Report the longest wait of any model. Waits differ even on one device, because each model is batched differently.
	for _, l := range loaded {
		_, f := l.chooseReplica(TaskOptions{}, schedule.Reservation[backend.Session]{})
		load.Wait = max(load.Wait, f.Wait)
	}
	return load
}

// depth returns the number of queued samples, excluding low-priority samples (see schedule.Yields).
func (b *Batcher) depth() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.queue.Len() - b.queue.Yielding()
}

// Saturated reports whether all CPU workers are busy. If they are, any additional work would delay a frame.
func (e *Engine) Saturated() bool {
	b := e.batcher
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.allThreadsTaken || b.isSaturated()
}

// isSaturated reports whether there is a request for every worker. mu must be held.
func (b *Batcher) isSaturated() bool {
	return b.unanswered+b.queue.Len()-b.queue.Yielding() >= b.config.Workers
}
