package schedule

import (
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	line = int(inspection.ClassLine)
	bulk = int(inspection.ClassBulk)

	// toleratedRisk is the share of the time in which yielding work may be in the way of a line frame. A real line
	// loses more than that, because a replay also reads images and stores outcomes: see benchmarks/replay.md.
	toleratedRisk = 0.005
	// A line counts as running for twice the gap before its last sample, within these limits.
	minLineMemory = 10 * time.Second
	maxLineMemory = 10 * time.Minute
)

// Yields reports whether work is paced so that it makes no line frame late: bulk work without a deadline, such as a
// replay. Bulk work with a deadline gets its class's share. See docs/adr/0075.
func Yields(class inspection.Class, deadline time.Time) bool {
	return class == inspection.ClassBulk && deadline.IsZero()
}

// lineHistory holds what the latest line samples with a deadline needed, and what they could spare.
type lineHistory struct {
	samples      [256]lineSample // ring buffer
	count        int
	last         time.Duration // when the latest one left the queue
	runningUntil time.Duration
}

type lineSample struct {
	executors int           // the line's samples that waited or ran when it arrived, with itself
	slack     time.Duration // how much later it could have started; negative if it was dropped or needed all threads
}

// noteLine records a sample that leaves the queue, if it is a line's and has a deadline.
func (q *Queue[K, V]) noteLine(s *Sample[K, V], slack, t time.Duration) {
	if s.Class != inspection.ClassLine || s.due == noDeadline {
		return
	}
	h := &q.history
	memory := minLineMemory
	if h.count > 0 {
		memory = min(max(memory, 2*(t-h.last)), maxLineMemory)
	}
	h.runningUntil = max(h.runningUntil, t+memory)
	h.last = t
	h.samples[h.count%len(h.samples)] = lineSample{s.executors, slack}
	h.count++
}

// noteDropped records a sample that can no longer be in time.
func (q *Queue[K, V]) noteDropped(s *Sample[K, V], t time.Duration) { q.noteLine(s, -1, t) }

// exposure returns for how long a line frame that arrives during a batch would be late because of it, as the mean over
// the history. The batch takes d, and leaves the line free executors.
func (h *lineHistory) exposure(d time.Duration, free int, t time.Duration) (sum time.Duration) {
	if t >= h.runningUntil {
		return 0
	}
	samples := h.samples[:min(h.count, len(h.samples))]
	for _, s := range samples {
		switch {
		case s.slack < 0:
			sum += d
		case s.executors > free:
			sum += max(d-s.slack, 0)
		}
	}
	return sum / time.Duration(len(samples))
}

// pace returns the batch that runs in place of w, whose samples yield, and how long it must wait. Starts are spaced so
// that their exposures add up to toleratedRisk of the time. A harmless batch starts at once, and none starves.
func (q *Queue[K, V]) pace(l *lane[K, V], w window, t time.Duration) (_ window, wait time.Duration) {
	free := len(q.busyUntil) - q.running(bulk) - 1
	// A batch is larger than the smallest only if one of twice its length would be harmless.
	for _, i := range slices.Backward(l.estimate.efficient) {
		if size := l.estimate.current[i].Size; size < w.size {
			if q.lineCanWait(w.duration, t) && q.history.exposure(2*w.duration, free, t) == 0 {
				break
			}
			w = l.window(w.from, min(size, w.count), i)
		}
	}
	exposure := q.history.exposure(w.duration, free, t)
	if !q.lineCanWait(w.duration, t) {
		exposure += w.duration
	}
	wait = q.lastYielding + time.Duration(float64(exposure)/toleratedRisk) - t
	if q.closed || wait <= 0 {
		return w, 0
	}
	return w, min(wait, minLineMemory) // the line may have stopped by then
}

// lineCanWait reports whether the line's waiting samples would still finish in slackFraction of their remaining time
// after a batch of d. An accelerator is never idle, even at a low load, so a replay cannot wait for an empty queue.
func (q *Queue[K, V]) lineCanWait(d, t time.Duration) bool {
	var waiting backlog
	due := noDeadline
	for _, l := range q.lanes[line] {
		first := l.samples[0]
		waiting.add(l.estimate, len(l.samples)+first.Following, first.fill, batchPolicy{executors: len(q.busyUntil)})
		due = min(due, first.due)
	}
	takes := d + waiting.work/time.Duration(min(max(waiting.runs, 1), len(q.busyUntil)))
	return float64(takes) <= slackFraction*float64(due-t)
}

// running returns how many executors run a batch of a class.
func (q *Queue[K, V]) running(class int) (n int) {
	for i, end := range q.busyUntil {
		if end != idle && q.batches[i].class == class {
			n++
		}
	}
	return n
}

// withDeadline returns how many samples of a lane have a deadline. They come first.
func (l *lane[K, V]) withDeadline() int {
	n, _ := slices.BinarySearchFunc(l.samples, noDeadline, func(s *Sample[K, V], due time.Duration) int {
		if s.due < due {
			return -1
		}
		return 1
	})
	return n
}

// Yielding returns how many of the waiting samples yield. They are no load: see Yields.
func (q *Queue[K, V]) Yielding() (n int) {
	for _, l := range q.lanes[bulk] {
		n += len(l.samples) - l.withDeadline()
	}
	return n
}

// overtakesYielding reports whether a bulk sample with a deadline finds room, if those that yield are not counted.
func (q *Queue[K, V]) overtakesYielding(s *Sample[K, V]) bool {
	return classOf(s) == bulk && s.due != noDeadline && q.depth[bulk]-q.Yielding() < q.config.Depth
}
