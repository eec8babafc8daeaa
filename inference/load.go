package inference

import (
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// Load returns how busy the engine is now. It is cheap.
func (e *Engine) Load() inspection.Load {
	l := inspection.Load{Threads: e.batcher.config.Workers}
	var sessions []Session
	e.mu.Lock()
	for _, in := range e.instances {
		l.InFlight += in.jobs
	}
	for _, m := range e.loaded {
		sessions = append(sessions, m.session)
	}
	e.mu.Unlock()
	l.Waiting = e.batcher.depth()
	for _, s := range sessions { // the sessions share the threads but batch differently
		l.Wait = max(l.Wait, e.batcher.Forecast(s, TaskOptions{}, schedule.Reservation[Session]{}).Wait)
	}
	return l
}

// depth returns how many samples wait.
func (b *Batcher) depth() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.queue.Len()
}
