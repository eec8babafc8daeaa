package schedule

import (
	"iter"
	"slices"
	"time"
)

// queueOutlook answers the arbiter's questions by simulating the production samples of a queue from time t on.
type queueOutlook[K comparable, V any] struct {
	q *Queue[K, V]
	t time.Duration
}

func (o queueOutlook[K, V]) samples() iter.Seq2[*Account, bool] {
	return func(yield func(*Account, bool) bool) {
		for _, l := range o.q.lanes[production] {
			for i, s := range slices.Backward(l.samples) {
				if !yield(s.account, l.isLikely(i, o.t)) {
					return
				}
			}
		}
	}
}

func (o queueOutlook[K, V]) fits(lines ranks) bool {
	return o.q.inTime(o.q.lanesOf(lines), marginP90, 0, o.t)
}

func (o queueOutlook[K, V]) canWait(waiting, running ranks, keepSlack bool) bool {
	margin := marginP99
	if keepSlack {
		margin = marginSlack
	}
	l := earliestLane(o.q.lanesOf(running))
	delay := o.q.chooseBatch(l, o.t).duration + l.estimate.longestUsefulBatch()
	return o.q.inTime(o.q.lanesOf(waiting), margin, delay, o.t)
}

// lanesOf returns the production lanes with only the samples of some lines.
func (q *Queue[K, V]) lanesOf(lines ranks) []*lane[K, V] {
	return selectSamples(q.lanes[production], func(s *Sample[K, V]) bool { return lines.contains(s.account) })
}

// without returns the lanes without the given samples.
func without[K comparable, V any](lanes []*lane[K, V], samples []*Sample[K, V]) []*lane[K, V] {
	return selectSamples(lanes, func(s *Sample[K, V]) bool { return !slices.Contains(samples, s) })
}

// selectSamples returns copies of the lanes with only the wanted samples. It leaves out empty lanes.
func selectSamples[K comparable, V any](lanes []*lane[K, V], wanted func(*Sample[K, V]) bool) (out []*lane[K, V]) {
	for _, l := range lanes {
		var samples []*Sample[K, V]
		for _, s := range l.samples {
			if wanted(s) {
				samples = append(samples, s)
			}
		}
		if len(samples) > 0 {
			out = append(out, &lane[K, V]{session: l.session, estimate: l.estimate, samples: samples})
		}
	}
	return out
}

// inTime simulates the lanes of several models earliest deadline first, and reports whether all their samples meet the
// safety margin c. One idle executor first spends `delay` on other work. A sample that would be too late even now is
// ignored, and a queue longer than the lookahead counts as late.
func (q *Queue[K, V]) inTime(lanes []*lane[K, V], c safetyMargin, delay, t time.Duration) bool {
	ends := make([]time.Duration, len(q.busyUntil))
	for i, end := range q.busyUntil {
		ends[i] = max(end, t)
	}
	ends[slices.Index(q.busyUntil, idle)] += delay
	done := make([]int, len(lanes))
	for range lookahead {
		next := -1
		for i, l := range lanes {
			if done[i] < len(l.samples) && (next < 0 || l.samples[done[i]].due < lanes[next].samples[done[next]].due) {
				next = i
			}
		}
		if next < 0 || lanes[next].samples[done[next]].due == noDeadline {
			return true
		}
		l, from := lanes[next], done[next]
		executor := slices.Index(ends, slices.Min(ends))
		left := len(l.samples) - from
		// The tiles that follow a sample must be in time too.
		tail := time.Duration(float64(l.samples[from].Following) * l.estimate.minTimePerSample(len(ends)))
		w, ok := l.bestBatchFrom(c, (left+len(ends)-1)/len(ends), from, left, t, ends[executor])
		if ok && w.count <= l.samples[from].Following {
			tail -= tail * time.Duration(w.count-1) / time.Duration(l.samples[from].Following)
			ok = ends[executor]+w.duration+tail <= l.samples[from].due
		}
		if !ok {
			if l.isLikely(from, t) {
				return false
			}
			w = l.window(from, 1, 0)
		}
		ends[executor] += w.duration
		done[next] += w.count
	}
	return false
}

// isLikely reports whether samples[i] would probably be in time if it ran alone now.
func (l *lane[K, V]) isLikely(i int, t time.Duration) bool {
	return l.meetsDeadline(l.window(i, 1, 0), 0, t, t, marginP90)
}
