package schedule

import "time"

const (
	// calmBelow is the share of batches that may meet other work on a calm node.
	calmBelow = 0.5
	// A run on all threads has stalled if it took stallFactor times as long as a typical run on one thread.
	stallFactor = 1.1
	// With less than tightFactor times the typical run left, one thread would often be late.
	tightFactor = 1.25
	// Each stall doubles the pause of such runs, within these limits (exponential backoff).
	minParallelPause = 250 * time.Millisecond
	maxParallelPause = 16 * time.Second
)

// calmness decides whether runs with intra-op parallelism pay for a session. Such a run is as slow as its slowest
// thread, and no other frame starts meanwhile. So it does harm when frames follow closely, or when another program
// takes one of the cores.
type calmness struct {
	crowded     float64 // EWMA of the share of line batches whose first sample arrived beside other line samples
	pause       time.Duration
	pausedUntil time.Duration
}

func (c *calmness) noteStart(crowded bool) {
	c.crowded -= ewmaWeight * c.crowded
	if crowded {
		c.crowded += ewmaWeight
	}
}

// noteParallelRun compares a run on all threads with the typical time on one thread.
func (c *calmness) noteParallelRun(took, serial, now time.Duration) {
	if float64(took) <= stallFactor*float64(serial) {
		c.pause -= time.Duration(ewmaWeight * float64(c.pause))
		return
	}
	c.pause = min(max(2*c.pause, minParallelPause), maxParallelPause)
	c.pausedUntil = now + c.pause
}

// Parallelism says whether a batch should run on the threads of all executors, provided that the others are idle.
type Parallelism int

// The values of Parallelism.
const (
	Serial           Parallelism = iota // one thread
	ParallelIfAlone                     // all threads, unless a sample is waiting when the run starts
	ParallelRequired                    // all threads, because one thread would miss the deadline
)

// parallelism chooses the threads for a run that has so much time left after decoding.
func (e *runEstimate) parallelism(left, now time.Duration) Parallelism {
	switch {
	case e.priorOnly:
		return ParallelIfAlone
	case left < e.typicalTime():
		return ParallelRequired
	case now < e.calm.pausedUntil:
		return Serial
	case e.calm.crowded < calmBelow, float64(left) < tightFactor*float64(e.typicalTime()):
		return ParallelIfAlone
	}
	return Serial
}
