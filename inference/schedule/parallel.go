package schedule

import "time"

const (
	// A batch may use all threads when the node is calm. The node counts as calm if the fraction of recent batches that
	// overlapped with other work is below calmBelow.
	calmBelow = 0.5
	// A multi-threaded inference counts as stalled if it takes more than stallFactor times as long as a typical
	// single-threaded one.
	stallFactor = 1.1
	// A deadline is too tight for a single thread if the time left is less than tightFactor times the typical run time.
	tightFactor = 1.25
	// After an unusually slow parallel run, further parallel runs are paused. The pause doubles each time, within these
	// limits.
	minParallelPause = 250 * time.Millisecond
	maxParallelPause = 16 * time.Second
	// maxArrivalGap caps each value that enters calmness.arrivalGap, so that a stop of the line is soon forgotten.
	maxArrivalGap = 2 * time.Second
)

// calmness tracks whether the node is quiet enough to use all threads for one run. Such a parallel run blocks all other
// frames, so it does harm when frames arrive close together. It also waits for its slowest thread, so it suffers when
// another program is using a core.
type calmness struct {
	// crowded is a moving average of how often a production batch overlaps with other production work, from 0 (never)
	// to 1 (always).
	crowded     float64
	pause       time.Duration
	pausedUntil time.Duration
	// arrivalGap is a moving average of the time between two production frames, multiplied by the number of executors.
	// It includes refused frames, which `crowded` never sees.
	arrivalGap  time.Duration
	lastArrival time.Duration
}

func (c *calmness) noteArrival(executors int, now time.Duration) {
	gap := min(now-c.lastArrival, maxArrivalGap) * time.Duration(executors)
	c.arrivalGap += time.Duration(ewmaWeight * float64(gap-c.arrivalGap))
	c.lastArrival = now
}

func (c *calmness) noteStart(crowded bool) {
	c.crowded -= ewmaWeight * c.crowded
	if crowded {
		c.crowded += ewmaWeight
	}
}

// noteParallelRun records the duration of a parallel run. If the run took clearly longer than `serial`, the
// single-threaded time, then parallel runs are paused for a while.
func (c *calmness) noteParallelRun(took, serial, now time.Duration) {
	if float64(took) <= stallFactor*float64(serial) {
		c.pause -= time.Duration(ewmaWeight * float64(c.pause))
		return
	}
	c.pause = min(max(2*c.pause, minParallelPause), maxParallelPause)
	c.pausedUntil = now + c.pause
}

// Parallelism says whether a batch should run on one thread or on the threads of all executors. Using all threads is
// possible only while the other executors are idle.
type Parallelism int

// The values of Parallelism.
const (
	Serial Parallelism = iota // one thread
	// ParallelIfAlone uses all threads, unless another sample is waiting when the run starts.
	ParallelIfAlone
	// ParallelRequired uses all threads, because a single thread would miss the deadline.
	ParallelRequired
)

// parallelism decides whether an inference should use all threads. The argument `left` is the time that remains until
// the deadline once the image is decoded.
func (e *runEstimate) parallelism(left, now time.Duration) Parallelism {
	switch {
	case e.priorOnly:
		return ParallelIfAlone
	// Frames arrive faster than the executors could ever run them, although one thread could meet this deadline. Runs
	// are then slow because recording the refused frames competes for the cores, and a parallel run suffers even more.
	case e.calm.arrivalGap < min(e.fastest, maxArrivalGap) && float64(left) >= tightFactor*float64(e.fastest):
		return Serial
	case left < e.typicalTime():
		return ParallelRequired
	case now < e.calm.pausedUntil:
		return Serial
	case e.calm.crowded < calmBelow, float64(left) < tightFactor*float64(e.typicalTime()):
		return ParallelIfAlone
	}
	return Serial
}
