package schedule

import (
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Next decides what an idle executor should do. The returned batch is considered to be running until the next call for
// that executor.
//
// A batch contains samples of one session. While all deadlines can be met, the earliest deadline goes first. Under
// overload, the lines that have used the executors least go first (see Shares). Within a line, the batch with the
// highest throughput then goes first, so that one urgent sample cannot force a small batch (see docs/adr/0009). Skipped
// samples stay in the queue. Bulk work without a deadline is throttled; see Yields.
func (q *Queue[K, V]) Next(executor int, now time.Time) Decision[K, V] {
	q.finishBatch(executor, q.clock(now))
	return q.decide(executor, 0, now)
}

// decide is Next for an idle executor on which a batch would first have to wait for `delay`.
func (q *Queue[K, V]) decide(executor int, delay time.Duration, now time.Time) Decision[K, V] {
	t := q.clock(now)
	q.arbiter.Advance(now)
	var d Decision[K, V]
	for priority := range q.lanes {
		d.Dropped = append(d.Dropped, q.dropInfeasible(priority, t)...)
	}
	l, w, wait := q.selectBatch(t + delay)
	if l == nil {
		if wait > 0 {
			d.Wait = delay + wait
		}
		return d
	}
	first := l.samples[w.from]
	r := &q.batches[executor]
	if d.Wait = q.anticipate(r, first, w, t); d.Wait > 0 {
		return d
	}
	priority := priorityOf(first)
	yields := Yields(first.Priority, first.Deadline)
	q.classes.charge(priority, w.duration)
	q.busyUntil[executor] = t + delay + w.duration
	*r = runningBatch{
		priority: priority,
		start:    t,
		expected: w.duration,
		share:    float64(w.duration) / float64(delay+l.estimate.pointFor(w.count).alone(w.duration)),
		estimate: l.estimate,
		count:    w.count,
		guest:    first.Origin == inspection.OriginGuest,
		holds:    r.holds,
	}
	l.estimate.extendTrust(w.duration, t)
	d.Batch = slices.Clone(l.samples[w.from : w.from+w.count])
	q.take(d.Batch...)
	for _, s := range d.Batch {
		q.noteLine(s, s.due-t-max(w.duration, s.fill+q.runTime(s, l.estimate)), t)
	}
	if priority == production {
		q.chargeLines(r, d.Batch, now)
		l.estimate.calm.noteStart(first.executors > 1)
	}
	if !yields || t >= q.history.runningUntil {
		d.Parallelism = l.estimate.parallelism(first.due-t-first.fill, t)
	}
	if first.SavesCPU && d.Parallelism == ParallelIfAlone {
		d.Parallelism = Serial
	}
	if r.guest && d.Parallelism != Serial {
		if executors, _ := q.reserved(w.duration, now); executors > 0 {
			d.Parallelism = Serial // A run on all threads would take the executors that this node's own lines need.
		}
	}
	if yields {
		q.lastYielding = t
	}
	d.Size = w.size
	return d
}

// selectBatch returns the batch that an idle executor should start at time t, without changing the queue. If there is
// no such batch, the lane is nil, and retryAfter has the meaning of Decision.Wait.
func (q *Queue[K, V]) selectBatch(t time.Duration) (_ *lane[K, V], _ window, retryAfter time.Duration) {
	var waiting []int
	longest := time.Duration(0)
	for priority := range q.lanes {
		if q.depth[priority] > 0 {
			waiting = append(waiting, priority)
		}
		for _, l := range q.lanes[priority] {
			longest = max(longest, l.estimate.current[0].Expected)
		}
	}
	for len(waiting) > 0 {
		priority := q.classes.next(waiting, longest)
		if priority == production {
			if l, w := q.fairBatch(t); l != nil {
				return l, w, 0
			}
		}
		l := earliestLane(q.lanes[priority])
		w := q.chooseBatch(l, t)
		if q.hasLanes && priority == bulk {
			w = l.withoutYielding(w)
		}
		wait := q.batchDelay(l, w, t)
		first := l.samples[w.from]
		if Yields(first.Priority, first.Deadline) && wait == 0 {
			w, wait = q.pace(l, w, t)
		}
		if wait == 0 {
			return l, w, 0
		}
		if retryAfter == 0 || wait < retryAfter {
			retryAfter = wait
		}
		// Another priority may have a batch ready.
		waiting = slices.DeleteFunc(waiting, func(c int) bool { return c == priority })
	}
	return nil, window{}, retryAfter
}

// runningBatch is the batch that an executor was given.
type runningBatch struct {
	priority int
	start    time.Duration
	expected time.Duration
	// share is the part of the batch's latency for which it is expected to occupy the executor. It is 1 on a CPU.
	share    float64
	estimate *runEstimate // estimate predicts the run times of the batch's model.
	count    int          // number of samples
	guest    bool         // guest is true if the batch's first sample has inspection.OriginGuest.
	holds    []hold
	// continues is the line whose frame queues its next step when this batch has ended, or nil.
	continues *Account
	ended     time.Duration
}

// used returns how long the batch has occupied its executor, if it ends at time t.
func (r *runningBatch) used(t time.Duration) time.Duration {
	return time.Duration(r.share * float64(t-r.start))
}

// finishBatch marks an executor as idle.
func (q *Queue[K, V]) finishBatch(executor int, t time.Duration) {
	if q.busyUntil[executor] != idle {
		q.busyUntil[executor] = idle
		q.release(&q.batches[executor], t)
	}
}

// release ends a batch's use of its executor. The batch's priority was charged the expected run time in advance, so
// release corrects that charge to the actual time.
func (q *Queue[K, V]) release(r *runningBatch, t time.Duration) {
	r.ended = t
	q.arbiter.finish(r.holds, q.epoch.Add(t))
	r.holds = r.holds[:0]
	q.classes.adjust(r.priority, r.used(t)-r.expected)
}

// FinishAll marks all executors as idle, without waiting for them to call Next.
func (q *Queue[K, V]) FinishAll(now time.Time) {
	for executor := range q.busyUntil {
		q.finishBatch(executor, q.clock(now))
	}
}

// dropInfeasible removes and returns the samples of a priority that can no longer meet their deadline. It checks only
// the front of each session's queue.
func (q *Queue[K, V]) dropInfeasible(priority int, t time.Duration) []*Sample[K, V] {
	var out []*Sample[K, V]
	for i := len(q.lanes[priority]) - 1; i >= 0; i-- {
		l := q.lanes[priority][i]
		for len(l.samples) > 0 && q.infeasible(l.samples[0], l.estimate, t) {
			out = append(out, l.samples[0])
			q.drop(l.samples[0], t)
		}
	}
	return out
}

// earliestLane returns the lane that contains the most urgent sample.
func earliestLane[K comparable, V any](lanes []*lane[K, V]) *lane[K, V] {
	return slices.MinFunc(lanes, func(a, b *lane[K, V]) int {
		return compareDeadlines(a.samples[0], b.samples[0])
	})
}

// batchDelay returns how long a batch should wait for more samples. The delay is 0 if the batch is full or a larger
// batch would not help. The delay is never long enough to put a deadline at risk.
func (q *Queue[K, V]) batchDelay(l *lane[K, V], w window, t time.Duration) time.Duration {
	largest := l.estimate.efficient[len(l.estimate.efficient)-1]
	if q.config.MaxDelay == 0 || q.closed || w.from > 0 {
		return 0
	}
	largestSize := l.estimate.current[largest].Size
	if len(l.samples) >= largestSize || !l.estimate.lowersMeanLatency(largest, largestSize) {
		return 0
	}
	first := l.samples[0]
	wait := q.config.MaxDelay - (t - first.arrived)
	if p := l.estimate.current[largest]; first.due != noDeadline {
		wait = min(wait, first.due-t-first.fill-p.alone(p.P99)-q.config.MaxDelay)
	}
	return max(wait, 0)
}

// idleExecutors returns the number of idle executors. During Next, this includes the calling executor.
func (q *Queue[K, V]) idleExecutors() int {
	n := 0
	for _, end := range q.busyUntil {
		if end == idle {
			n++
		}
	}
	return n
}
