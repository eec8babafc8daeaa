package schedule

import (
	"math"
	"slices"
	"time"
)

// window is a candidate for the next batch. It consists of `count` consecutive queued samples, starting at index
// `from`. The batch is padded to `size` samples.
type window struct {
	from, count, size int
	duration          time.Duration // expected time to decode and run the batch
	rate              float64       // samples per nanosecond
}

// lookahead is the number of queued samples that batch selection considers.
const lookahead = 256

// safetyMargin specifies how certain it must be that a batch meets its earliest deadline.
type safetyMargin int

const (
	// marginSlack requires the batch to finish within slackFraction of the remaining time, with 90 % probability.
	marginSlack safetyMargin = iota
	marginP99                // marginP99 requires the batch to meet the deadline with 99 % probability.
	marginP90                // marginP90 requires the batch to meet the deadline with 90 % probability.
	marginMean               // marginMean requires only that a run of average length meets the deadline.
)

// Batches are sized for low latency as long as every queued sample can finish within slackFraction of its remaining
// time. Beyond that, they are sized for throughput. A value of 1 switches too late: in simulation, it lost 3 % of the
// frames at full load.
const slackFraction = 0.5

// chooseBatch picks the next batch from l, which must not be empty. It prefers earliest-deadline-first order, provided
// that a simulation shows all deadlines being met, if necessary with a reduced safety margin. Otherwise it picks the
// batch with the highest throughput that can still finish in time.
func (q *Queue[K, V]) chooseBatch(l *lane[K, V], t time.Duration) window {
	n := len(l.samples)
	// Divide the samples evenly among the idle executors.
	perExecutor := (n + q.idleExecutors() - 1) / q.idleExecutors()
	for _, c := range []safetyMargin{marginSlack, marginP90, marginMean} {
		if c == marginMean && l.samples[0].Standing.overloaded() && l.hasLongestBudget(l.samples[0]) {
			// Under overload, do not fall back to marginMean, with which only half of the batches finish in time.
			break
		}
		if w, ok := q.simulateEDF(l, c, perExecutor, t); ok {
			return w
		}
	}
	w, ok := maxThroughputBatch(l, t)
	if !ok {
		// No sample is likely to be in time. The one with the latest deadline has the best chance.
		w = l.window(n-1, 1, 0)
	}
	return l.preferredBatch(w, t)
}

// preferredBatch may swap batch w for another, so that the same cameras are not always the late ones. It returns the
// batch with the highest Standing.Preference among those that have w's size, a similar time budget and as good a chance
// of finishing on time.
func (l *lane[K, V]) preferredBatch(w window, t time.Duration) window {
	first := l.samples[w.from]
	if !first.Standing.Contended() {
		return w
	}
	size := slices.IndexFunc(l.estimate.current, func(p Point) bool { return p.Size == w.size })
	safe := l.meetsDeadline(w, size, t, t, marginP90)
	standing := first.Standing
	if !l.hasLongestBudget(first) {
		// At a high miss rate, Preference puts the newest frame first. Only frames with the longest time budget should
		// be ordered that way, so use a lower miss rate for all others.
		standing.MissRate = contendedRate
	}
	best := w
	highest := math.Inf(-1)
	for from := range min(len(l.samples), lookahead) - w.count + 1 {
		s := l.samples[from]
		other := l.window(from, w.count, size)
		likely := l.meetsDeadline(other, size, t, t, marginP90) || !safe && s.due-t >= s.fill+l.estimate.typicalTime()
		if !likely || !SimilarBudgets(s.budget(), first.budget()) {
			continue
		}
		deficit := 0.0
		for _, member := range l.samples[from : from+w.count] {
			deficit += member.Standing.Deficit / float64(w.count)
		}
		if p := standing.Preference(deficit, s.due-t, first.due-t, w.duration); p > highest {
			best, highest = other, p
		}
	}
	return best
}

// hasLongestBudget reports whether s has about the same time budget as the least urgent sample in l.
func (l *lane[K, V]) hasLongestBudget(s *Sample[K, V]) bool {
	return SimilarBudgets(s.budget(), l.samples[len(l.samples)-1].budget())
}

// window returns the candidate batch for samples[from:from+count]. The argument `size` selects the batch size, as an
// index into l.estimate.current.
func (l *lane[K, V]) window(from, count, size int) window {
	p := l.estimate.current[size]
	w := window{
		from:     from,
		count:    count,
		size:     p.Size,
		duration: p.Expected,
	}
	for _, s := range l.samples[from : from+count] {
		w.duration += s.fill
	}
	w.rate = float64(count) / float64(w.duration)
	return w
}

// meetsDeadline reports whether batch w would meet all its deadlines with safety margin c. The argument `begin` is when
// the batch would start, and t is the current time.
func (l *lane[K, V]) meetsDeadline(w window, size int, t, begin time.Duration, c safetyMargin) bool {
	due := l.samples[w.from].due
	if due == noDeadline {
		return true
	}
	p := l.estimate.current[size]
	takes := w.duration
	switch c {
	case marginSlack, marginP90:
		takes += time.Duration(float64(p.Expected) * (l.estimate.p90Ratio - 1))
	case marginP99:
		takes += p.P99 - p.Expected
	case marginMean:
	}
	ends := begin + p.alone(takes)
	if c == marginSlack {
		due = t + time.Duration(slackFraction*float64(due-t))
	}
	return ends <= due
}

// maxThroughputBatch searches l for batches that can still meet their deadline, and returns the batch with the highest
// throughput. It returns false if there is none.
func maxThroughputBatch[K comparable, V any](l *lane[K, V], t time.Duration) (best window, ok bool) {
	n := min(len(l.samples), lookahead)
	for _, i := range l.estimate.efficient {
		if !l.worthBatching(i) {
			continue
		}
		w, found := l.firstFeasible(i, n, t)
		if found && (!ok || w.rate > best.rate) {
			best, ok = w, true
		}
	}
	return best, ok
}

// worthBatching reports whether the batch size at index `size` is worth using. Large batches delay other frames. So
// when deadlines are tight and frames are already late, a large batch is used only if it is much more efficient.
func (l *lane[K, V]) worthBatching(size int) bool {
	last := l.samples[len(l.samples)-1]
	short := last.budget() < 2*ampleRuns*l.estimate.current[0].Expected
	return !short || !last.Standing.Contended() || l.estimate.lowersMeanLatency(size, 1)
}

// firstFeasible returns the first batch among the lane's first n samples that is 90 % likely to meet its deadline.
// `size` is the index of the batch size to use.
//
// Since some samples will be dropped anyway, it skips ahead to an equally full batch if that batch is:
//   - on a time budget at most half as long, and so has had fewer chances to run; or
//   - on a similar budget but, unlike the first, 99 % likely to be on time. A batch that finishes late wastes time that
//     other samples could have used.
func (l *lane[K, V]) firstFeasible(size, n int, t time.Duration) (best window, ok bool) {
	safe := false
	for from := range n {
		budget := l.samples[from].budget()
		bestBudget := l.samples[best.from].budget()
		margin := marginP90
		if ok && budget > bestBudget/2 {
			if safe || budget/2 >= bestBudget {
				continue
			}
			margin = marginP99
		}
		w := l.window(from, min(l.estimate.current[size].Size, n-from), size)
		if ok && w.count < best.count {
			break
		}
		if l.meetsDeadline(w, size, t, t, margin) {
			best, ok = w, true
			safe = l.meetsDeadline(w, size, t, t, marginP99)
		}
	}
	return best, ok
}

// simulateEDF checks whether the samples in l would meet their deadlines if all executors ran them earliest deadline
// first. If so, it returns the opening batch of that schedule, which has at most `first` samples.
func (q *Queue[K, V]) simulateEDF(l *lane[K, V], c safetyMargin, first int, t time.Duration) (start window, ok bool) {
	ends := make([]time.Duration, len(q.busyUntil))
	for i, end := range q.busyUntil {
		ends[i] = max(end, t)
	}
	n := min(len(l.samples), lookahead)
	for from := 0; from < n; {
		if from > 0 && l.samples[from].due == noDeadline {
			return start, true
		}
		at := 0
		for i, end := range ends {
			if end < ends[at] {
				at = i
			}
		}
		begin := ends[at]
		limit := n - from
		if from == 0 {
			begin = t
			limit = min(first, n)
		}
		perExecutor := (n - from + len(ends) - 1) / len(ends)
		w, ok := l.bestBatchFrom(c, perExecutor, from, limit, t, begin)
		if !ok {
			return start, false
		}
		if from == 0 {
			start = w
			at = slices.IndexFunc(q.busyUntil, func(end time.Duration) bool {
				return end == idle
			})
		}
		ends[at] = begin + w.duration
		from += w.count
	}
	return start, true
}

// bestBatchFrom chooses the size of the batch that starts at samples[from]. It returns the batch with the highest
// throughput that still meets its deadline. The batch contains at most `limit` samples. If c is marginSlack, sizes that
// would raise the mean latency are skipped.
func (l *lane[K, V]) bestBatchFrom(
	c safetyMargin,
	perExecutor, from, limit int,
	t, begin time.Duration,
) (best window, ok bool) {
	for _, i := range l.estimate.efficient {
		if !l.worthBatching(i) || c == marginSlack && !l.estimate.lowersMeanLatency(i, perExecutor) {
			continue
		}
		w := l.window(from, min(l.estimate.current[i].Size, limit), i)
		if l.meetsDeadline(w, i, t, begin, c) && (!ok || w.rate > best.rate) {
			best, ok = w, true
		}
	}
	return best, ok
}
