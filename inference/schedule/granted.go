package schedule

import (
	"cmp"
	"slices"
	"time"
)

// grantedBatch forms the next production batch for the lines that the arbiter protects. The window refers to the
// returned lane, which is a temporary selection from one of the queue's lanes.
func (q *Queue[K, V]) grantedBatch(g grant, t time.Duration) (*lane[K, V], window) {
	protected := q.lanesOf(g.protected)
	l := earliestLane(protected)
	w := q.chooseBatch(l, t)
	if g.safe {
		if other, batch := q.batchMeanwhile(l, protected, g.protected.to, t); other != nil {
			return other, batch
		}
	}
	// The batch may grow as long as the protected lines lose nothing by it.
	required := w.count
	if g.losesAnyway {
		required = 1
	}
	larger, batch := q.fillBatch(l.session, g.protected, t, func(members []*Sample[K, V], takes time.Duration) bool {
		count := 0
		for _, s := range members {
			if g.protected.contains(s.account) {
				count++
			}
		}
		return count >= required && (!g.safe || q.inTime(without(protected, members), marginP90, takes, t))
	})
	if larger != nil && batch.rate > w.rate {
		return larger, batch
	}
	return l, w
}

// batchMeanwhile returns a batch of another model to run while the protected lane l fills up, or nil. The batch is for
// the line with the rank firstOther. On a GPU, a line that always went first would use most of the time for small
// batches, and so would soon be above its share itself.
func (q *Queue[K, V]) batchMeanwhile(
	l *lane[K, V],
	protected []*lane[K, V],
	firstOther int,
	t time.Duration,
) (*lane[K, V], window) {
	e := l.estimate
	waited := t - l.samples[0].arrived
	if longest := e.longestUsefulBatch(); longest == e.current[0].Expected || waited >= longest ||
		e.pointFor(len(l.samples)).Expected >= longest {
		return nil, window{}
	}
	other := ranks{firstOther, firstOther + 1}
	next := earliestLane(q.lanesOf(other))
	if next.session == l.session {
		return nil, window{}
	}
	// The protected batch grows while it waits, so allow twice its present time.
	growth := e.pointFor(len(l.samples)).Expected
	return q.fillBatch(next.session, other, t, func(members []*Sample[K, V], takes time.Duration) bool {
		return other.contains(members[0].account) && q.inTime(protected, marginP99, takes+growth, t)
	})
}

// fillBatch returns the batch of one session with the highest throughput among those that `accepts` allows, or nil.
// Each batch takes samples that it would finish in time: first those of the given lines, and then those of the later
// lines in the order of their ranks.
func (q *Queue[K, V]) fillBatch(
	session K,
	lines ranks,
	t time.Duration,
	accepts func(members []*Sample[K, V], takes time.Duration) bool,
) (best *lane[K, V], bestWindow window) {
	all := q.lanes[production][slices.IndexFunc(q.lanes[production], func(l *lane[K, V]) bool { return l.session == session })]
	e := all.estimate
	if lines.from == 0 && e.longestUsefulBatch() == e.current[0].Expected && e.current[0].Size == 1 {
		return nil, window{} // Further samples would only prolong the batch, as on most CPUs.
	}
	candidates := slices.DeleteFunc(slices.Clone(all.samples), func(s *Sample[K, V]) bool {
		return s.account.rank < lines.from
	})
	slices.SortStableFunc(candidates, func(a, b *Sample[K, V]) int {
		return cmp.Compare(max(a.account.rank, lines.to-1), max(b.account.rank, lines.to-1))
	})
	for _, i := range e.efficient {
		if !e.lowersMeanLatency(i, 1) {
			continue
		}
		p := e.current[i]
		var members []*Sample[K, V]
		fill := time.Duration(0)
		earliest := noDeadline
		for _, s := range candidates {
			if len(members) < p.Size && t+p.alone(p.P99)+fill+s.fill <= min(earliest, s.due) {
				members = append(members, s)
				fill += s.fill
				earliest = min(earliest, s.due)
			}
		}
		if len(members) == 0 || i > 0 && len(members) <= e.current[i-1].Size || !accepts(members, p.Expected+fill) {
			continue
		}
		slices.SortStableFunc(members, func(a, b *Sample[K, V]) int { return cmp.Compare(a.due, b.due) })
		l := &lane[K, V]{session: session, estimate: e, samples: members}
		if w := l.window(0, len(members), i); best == nil || w.rate > bestWindow.rate {
			best, bestWindow = l, w
		}
	}
	return best, bestWindow
}

// longestUsefulBatch returns the run time of the largest batch that is much more efficient than single samples. On most
// CPUs no batch is, and the result is the time of the smallest batch.
func (e *runEstimate) longestUsefulBatch() (longest time.Duration) {
	for _, i := range e.efficient {
		if e.lowersMeanLatency(i, 1) {
			longest = e.current[i].Expected
		}
	}
	return longest
}
