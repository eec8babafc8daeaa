package inference

import (
	"maps"
	"slices"

	"github.com/assay-vision/assay/inference/batch"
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
	for _, b := range e.devices.Batchers() {
		load.Waiting += b.Depth()
	}
	// Report the longest wait of any model. Waits differ even on one device, because each model is batched differently.
	for _, l := range loaded {
		f := l.Forecast(batch.Options{}, batch.Reservation{})
		load.Wait = max(load.Wait, f.Wait)
	}
	return load
}

// Saturated reports whether all CPU workers are busy. If they are, any additional work would delay a frame.
func (e *Engine) Saturated() bool { return e.devices.CPU().Saturated() }

// Devices returns the state of each configured device and of the CPU.
func (e *Engine) Devices() []inspection.DeviceStatus { return e.devices.Statuses() }

// RunBesideLine calls work on a new thread with a low priority, and waits for it. See device.Pool.RunBesideLine.
func (e *Engine) RunBesideLine(work func() error) error { return e.devices.RunBesideLine(work) }
