package schedule

import (
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	production = int(inspection.PriorityLine)
	bulk       = int(inspection.PriorityBulk)

	// toleratedRisk is the fraction of time during which low-priority work may keep the executors so busy that a new
	// production frame could miss its deadline. It counts only inference. Replays also read images and save results, so
	// they disturb production more than this; see benchmarks/replay.md.
	toleratedRisk = 0.005
	// A production line counts as stopped once it has sent no sample for twice its latest interval between samples.
	// minLineMemory and maxLineMemory bound that timeout.
	minLineMemory = 10 * time.Second
	maxLineMemory = 10 * time.Minute
)

// Yields reports whether work with this priority and deadline must give way to production frames. Only bulk work
// without a deadline is throttled in this way, for example a replay of stored images. Bulk work with a deadline gets
// the normal share of its priority. See docs/adr/0177.
func Yields(priority inspection.Priority, deadline time.Time) bool {
	return priority == inspection.PriorityBulk && deadline.IsZero()
}

// lineHistory remembers recent production samples, to predict whether low-priority work would make the next ones late.
// It records how many executors each sample needed, and how much time the sample had to spare. Samples without a
// deadline are not recorded.
type lineHistory struct {
	samples      [256]lineSample // ring buffer
	count        int
	last         time.Duration // when the most recent sample left the queue
	runningUntil time.Duration
}

type lineSample struct {
	// executors is how many executors production needed when this sample arrived. It counts the production samples then
	// queued or running, including this one, plus the remaining samples of this frame.
	executors int
	// slack is how much longer the sample could have waited and still met its deadline. A negative value means that
	// there was no time to spare: the sample was dropped, or had to run on all threads.
	slack time.Duration
}

// noteLine adds a dequeued sample to the history, if it is a production sample with a deadline.
func (q *Queue[K, V]) noteLine(s *Sample[K, V], slack, t time.Duration) {
	if s.Priority != inspection.PriorityLine || s.due == noDeadline {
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

// noteDropped records in q.history that s was dropped because it could not meet its deadline.
func (q *Queue[K, V]) noteDropped(s *Sample[K, V], t time.Duration) { q.noteLine(s, -1, t) }

// exposure estimates the risk that a low-priority batch poses to production. It returns the length of the period in
// which an arriving frame would be made late, averaged over recent frames. The batch runs for d and leaves `free`
// executors idle.
//
// For example, if a 30 ms batch blocks frames that can wait 20 ms, frames arriving in its first 10 ms are late, so the
// exposure is 10 ms.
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

// pace throttles the low-priority batch w, so that it rarely delays production frames. It returns the batch to run,
// possibly made smaller, and how long to wait first.
//
// The wait is proportional to the time for which the batch could hold up production; see toleratedRisk. So a harmless
// batch starts at once, and no batch waits for ever.
func (q *Queue[K, V]) pace(l *lane[K, V], w window, t time.Duration) (_ window, wait time.Duration) {
	free := len(q.busyUntil) - q.running(bulk) - 1
	// Shrink this low-priority batch until it is unlikely to delay production frames. As a safety margin, assume that
	// the batch takes twice its estimated time.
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
	return w, min(wait, minLineMemory) // check again later, in case the line has stopped
}

// lineCanWait reports whether the queued production samples can afford to wait for d. They can if they would still
// finish within slackFraction of the time left until their deadline. Simply requiring an empty queue would starve
// low-priority work on a GPU, which stays busy even at low load.
func (q *Queue[K, V]) lineCanWait(d, t time.Duration) bool {
	var waiting backlog
	due := noDeadline
	for _, l := range q.lanes[production] {
		first := l.samples[0]
		waiting.add(l.estimate, len(l.samples)+first.Following, first.fill, q.policy())
		due = min(due, first.due)
	}
	takes := d + waiting.work/time.Duration(min(max(waiting.runs, 1), len(q.busyUntil)))
	return float64(takes) <= slackFraction*float64(due-t)
}

// running returns the number of executors that are working for the given priority.
func (q *Queue[K, V]) running(priority int) (n int) {
	for i, end := range q.busyUntil {
		if end != idle && q.batches[i].priority == priority {
			n++
		}
	}
	return n
}

// withDeadline returns the number of samples in the lane that have a deadline. These samples sort before the others.
func (l *lane[K, V]) withDeadline() int {
	n, _ := slices.BinarySearchFunc(l.samples, noDeadline, func(s *Sample[K, V], due time.Duration) int {
		if s.due < due {
			return -1
		}
		return 1
	})
	return n
}

// Yielding returns the number of queued low-priority samples that give way to production frames. These samples should
// not be counted as load.
func (q *Queue[K, V]) Yielding() (n int) {
	for _, l := range q.lanes[bulk] {
		n += len(l.samples) - l.withDeadline()
	}
	return n
}

// overtakesYielding reports whether s may join the bulk queue although it is full. It may if s has a deadline and the
// queue is full only because of samples without one, which must not crowd it out.
func (q *Queue[K, V]) overtakesYielding(s *Sample[K, V]) bool {
	return priorityOf(s) == bulk && s.due != noDeadline && q.depth[bulk]-q.Yielding() < q.config.Depth
}
