package schedule

import (
	"slices"
	"time"
)

// Next says what an executor that is free should do now. A batch that it returns counts as running there until
// Next is called for it again.
//
// A batch holds samples of one session with neighbouring deadlines. While all can be in time, the order is earliest
// deadline first. Under overload the batch with the most samples per second goes first; samples that it passes over
// stay in the queue. The batch size never follows the earliest deadline: see docs/adr/0009.
func (q *Queue[K, V]) Next(executor int, now time.Time) Decision[K, V] {
	t := q.clock(now)
	q.settle(executor, t)
	var d Decision[K, V]
	var waiting []int
	longest := time.Duration(0)
	for class := range q.lanes {
		d.Dropped = append(d.Dropped, q.drop(class, t)...)
		if q.depth[class] > 0 {
			waiting = append(waiting, class)
		}
		for _, l := range q.lanes[class] {
			longest = max(longest, l.curve.now[0].Expected)
		}
	}
	for len(waiting) > 0 {
		class := q.shares.next(waiting, longest)
		l := q.first(class)
		w := q.choose(l, t)
		if wait := q.delay(l, w, t); wait > 0 {
			if d.Wait == 0 || wait < d.Wait {
				d.Wait = wait
			}
			waiting = slices.DeleteFunc(waiting, func(c int) bool { return c == class })
			continue // other classes need not wait too
		}
		q.shares.serve(class, w.takes)
		q.ends[executor] = t + w.takes
		q.runs[executor] = running{class, t, w.takes, l.curve, w.count}
		l.curve.begin(w.takes, t)
		d.Batch = q.take(class, l, w.from, w.from+w.count)
		d.Size = w.size
		d.Wait = 0
		return d
	}
	return d
}

// running is the batch that an executor was given.
type running struct {
	class int
	since time.Duration
	takes time.Duration
	curve *estimate // of its session
	count int       // samples
}

// settle ends an executor's batch and charges its class for the time that it really took.
func (q *Queue[K, V]) settle(executor int, t time.Duration) {
	if q.ends[executor] == idle {
		return
	}
	q.ends[executor] = idle
	r := q.runs[executor]
	q.shares.correct(r.class, t-r.since-r.takes)
}

// drop removes the samples at the head of a class's lanes that can no longer be in time.
func (q *Queue[K, V]) drop(class int, t time.Duration) []*Sample[K, V] {
	var out []*Sample[K, V]
	for i := len(q.lanes[class]) - 1; i >= 0; i-- {
		l, n := q.lanes[class][i], 0
		for n < len(l.samples) && q.hopeless(l.samples[n], l.curve, t) {
			n++
		}
		if n > 0 {
			out = append(out, q.take(class, l, 0, n)...)
		}
	}
	return out
}

// first returns the lane of a class with the earliest deadline.
func (q *Queue[K, V]) first(class int) *lane[K, V] {
	return slices.MinFunc(q.lanes[class], func(a, b *lane[K, V]) int {
		x, y := a.samples[0], b.samples[0]
		if x.due < y.due || x.due == y.due && x.since <= y.since {
			return -1
		}
		return 1
	})
}

// delay returns how long a batch should still wait for more samples. It is 0 where a larger batch is no quicker or this
// one is full, and never endangers the first deadline.
func (q *Queue[K, V]) delay(l *lane[K, V], w window, t time.Duration) time.Duration {
	largest := l.curve.useful[len(l.curve.useful)-1]
	if q.config.MaxDelay == 0 || q.closed || !l.curve.quickens(largest, l.curve.now[largest].Size) || w.from > 0 ||
		len(l.samples) >= l.curve.now[largest].Size {
		return 0
	}
	first := l.samples[0]
	wait := q.config.MaxDelay - (t - first.since)
	if first.due != never {
		wait = min(wait, first.due-t-first.fill-l.curve.now[largest].P99-q.config.MaxDelay)
	}
	return max(wait, 0)
}

// idlers returns the number of idle executors, including the one that asks.
func (q *Queue[K, V]) idlers() int {
	n := 0
	for _, end := range q.ends {
		if end == idle {
			n++
		}
	}
	return n
}
