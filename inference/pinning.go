package inference

import "time"

const (
	// pinFor is how long workers stay on their own cores after all of them were last busy together.
	pinFor = time.Second
	// A worker that got less than starvedShare of its core during starvedWindow of work is not pinned for starvedPause.
	starvedShare  = 0.4
	starvedWindow = 500 * time.Millisecond
	starvedPause  = 5 * time.Second
)

// pinning decides when a worker is held to a core of its own. Linux may leave two busy workers on one core for seconds
// while another core idles, which doubles the time of both runs. On a quiet node, and on a core that another program
// has taken, the kernel's choice is the better one. See docs/adr/0120.
type pinning struct {
	wall, cpu   time.Duration // of the pinned batches in the current window
	pausedUntil time.Time
}

// wanted reports whether the next batch should be pinned. saturated is when all workers were last busy.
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
