package batch

import "time"

const (
	// pinFor is how long the workers stay pinned to their CPU cores after a period of full load ends.
	pinFor = time.Second
	// A worker is unpinned if another program is competing for its core. If the worker gets less than starvedShare of
	// the core's time during starvedWindow, it runs unpinned for starvedPause.
	starvedShare  = 0.4
	starvedWindow = 500 * time.Millisecond
	starvedPause  = 5 * time.Second
)

// pinning decides when to pin a worker to its own CPU core. Without pinning, Linux may leave two busy workers on one
// core for seconds while another core is idle. Both workers then run at half speed.
//
// Pinning is turned off when the load is low or another program is using the core. In those cases the kernel does
// better on its own. See docs/adr/0009.
type pinning struct {
	// wall and cpu add up the elapsed time and the CPU time of recent batches. If cpu is much smaller than wall,
	// another program is using the worker's core.
	wall, cpu   time.Duration
	pausedUntil time.Time
}

// wanted reports whether the worker should be pinned to its CPU core, given the time when the workers were last
// saturated (all busy).
func (p *pinning) wanted(saturated, now time.Time) bool {
	return now.Sub(saturated) < pinFor && !now.Before(p.pausedUntil)
}

// observe records how long a pinned batch took, and how much CPU time its thread got.
func (p *pinning) observe(wall, cpu time.Duration, now time.Time) {
	p.wall += wall
	p.cpu += cpu
	if p.wall < starvedWindow {
		return
	}
	if float64(p.cpu) < starvedShare*float64(p.wall) {
		p.pausedUntil = now.Add(starvedPause)
	}
	p.wall = 0
	p.cpu = 0
}
