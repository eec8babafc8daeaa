package schedule

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"time"
)

// This file applies Shares to the production samples of a Queue. The lines with the lowest debts are "protected": their
// samples run earliest deadline first, and the samples of the other lines only use the time that they can spare.

// unranked is the rank of a line that has nothing to run.
const unranked = math.MaxInt

// fairBatch chooses the next production batch if the shares of the lines matter. The window refers to the returned lane,
// which is a temporary selection from one of the queue's lanes. The lane is nil if only one line is waiting, or if all
// lines can be in time in the order of their deadlines.
func (q *Queue[K, V]) fairBatch(t time.Duration) (*lane[K, V], window) {
	if len(q.waiting) < 2 {
		return nil, window{}
	}
	lines := q.waitingLines(t)
	if len(lines) < 2 {
		return nil, window{}
	}
	n, safe := q.protectedLines(lines, t)
	if n == len(lines) {
		return nil, window{}
	}
	protected := q.lanesOf(0, n)
	l := earliestLane(protected)
	w := q.chooseBatch(l, t)
	if safe {
		if other, batch := q.batchMeanwhile(l, protected, n, t); other != nil {
			return other, batch
		}
	}
	// The batch may grow as long as the protected lines lose nothing by it. A line above its share loses frames anyway,
	// so one of its samples is enough.
	required := w.count
	if q.lines.Above(lines[0]) && !safe {
		required = 1
	}
	larger, batch := q.fillBatch(l.session, 0, n, t, func(members []*Sample[K, V], takes time.Duration) bool {
		count := 0
		for _, s := range members {
			if s.account.rank < n {
				count++
			}
		}
		return count >= required && (!safe || q.inTime(without(protected, members), marginP90, takes, t))
	})
	if larger != nil && batch.rate > w.rate {
		return larger, batch
	}
	return l, w
}

// waitingLines returns the waiting lines in their order of precedence, and sets each account's rank. It leaves out a
// line above its share if none of that line's samples is likely to be in time.
func (q *Queue[K, V]) waitingLines(t time.Duration) (lines []*Account) {
	for _, a := range q.waiting {
		a.rank = unranked
	}
	for _, l := range q.lanes[line] {
		for i, s := range slices.Backward(l.samples) {
			if a := s.account; a.rank == unranked && (!q.lines.Above(a) || l.isLikely(i, t)) {
				a.rank = 0
				lines = append(lines, a)
			}
		}
	}
	slices.Reverse(lines) // Among equal debts, the earlier deadline tends to come first.
	slices.SortStableFunc(lines, func(a, b *Account) int {
		return cmp.Or(cmp.Compare(q.tier(a), q.tier(b)), cmp.Compare(a.debt, b.debt))
	})
	for rank, a := range lines {
		a.rank = rank
	}
	return lines
}

// tier orders the lines before their debts do. A line whose waiting samples could all be in time on another node comes
// after the lines that need this node, unless those are above their share.
func (q *Queue[K, V]) tier(a *Account) int {
	switch {
	case q.lines.Above(a):
		return 2
	case a.guests == a.waiting:
		return 1
	}
	return 0
}

// protectedLines returns how many of the first lines are protected, which is at least one. These are as many lines as
// can be in time together. The result `safe` is false if even the first line cannot have all its samples in time.
func (q *Queue[K, V]) protectedLines(lines []*Account, t time.Duration) (n int, safe bool) {
	n = len(lines)
	isLosing := func(a *Account) bool { return a.losing && q.lines.Above(a) }
	if at := slices.IndexFunc(lines, isLosing); at >= 0 && q.isFlooded(t) {
		n = max(at, 1) // This line will lose frames in any order, so no other line should wait for it.
	}
	fits := func(n int) bool { return q.inTime(q.lanesOf(0, n), marginP90, 0, t) }
	if !fits(n) {
		n = sort.Search(n-1, func(i int) bool { return !fits(i + 1) })
		if n == 0 {
			return 1, false
		}
	}
	first := max(1, slices.IndexFunc(lines, q.lines.Above))
	if first >= n || !q.lines.Above(lines[first]) {
		return n, true
	}
	// Under a lasting backlog, a line above its share goes last if it can wait. Otherwise a short budget or many credits
	// would buy it more time, and cameras with long budgets would run out of credits. That line also must not push the
	// other lines to the edge of their deadlines, where any stall would make them late.
	within, above := q.lanesOf(0, first), q.lanesOf(first, n)
	canWait := func(waiting, running []*lane[K, V], c safetyMargin) bool {
		l := earliestLane(running)
		return q.inTime(waiting, c, q.chooseBatch(l, t).duration+l.estimate.longestUsefulBatch(), t)
	}
	margin := marginP99
	if lines[first].losing {
		margin = marginSlack
	}
	isLasting := t-q.backlogSince > burstAllowance
	if isLasting && canWait(above, within, marginP99) || !q.lines.Above(lines[0]) && !canWait(within, above, margin) {
		return first, true
	}
	return n, true
}

// isFlooded reports whether the lines above their share ask for nearly all of the executors' time, or for more.
func (q *Queue[K, V]) isFlooded(t time.Duration) bool {
	const nearlyAll = 0.9
	demand := 0.0
	for _, a := range q.lines.active {
		if q.lines.Above(a) {
			demand += a.demand.PerSecond(q.epoch.Add(t))
		}
	}
	return demand > nearlyAll
}

// batchMeanwhile returns a batch of another model to run while the protected lane l fills up, or nil. On a GPU, a line
// that always went first would use most of the time for small batches, and so would soon be above its share itself.
func (q *Queue[K, V]) batchMeanwhile(
	l *lane[K, V],
	protected []*lane[K, V],
	n int,
	t time.Duration,
) (*lane[K, V], window) {
	e := l.estimate
	waited := t - l.samples[0].arrived
	if longest := e.longestUsefulBatch(); longest == e.current[0].Expected || waited >= longest ||
		e.batchTime(len(l.samples)) >= longest {
		return nil, window{}
	}
	next := earliestLane(q.lanesOf(n, n+1))
	if next.session == l.session {
		return nil, window{}
	}
	// The protected batch grows while it waits, so allow twice its present time.
	growth := e.batchTime(len(l.samples))
	return q.fillBatch(next.session, n, n+1, t, func(members []*Sample[K, V], takes time.Duration) bool {
		return members[0].account.rank == n && q.inTime(protected, marginP99, takes+growth, t)
	})
}

// fillBatch returns the batch of one session with the highest throughput among those that `accepts` allows, or nil.
// Each batch takes samples that it would finish in time: first those of the lines with the ranks from `from` up to but
// excluding `to`, and then those of the later lines in the order of their ranks.
func (q *Queue[K, V]) fillBatch(
	session K,
	from, to int,
	t time.Duration,
	accepts func(members []*Sample[K, V], takes time.Duration) bool,
) (best *lane[K, V], bestWindow window) {
	all := q.lanes[line][slices.IndexFunc(q.lanes[line], func(l *lane[K, V]) bool { return l.session == session })]
	e := all.estimate
	if from == 0 && e.longestUsefulBatch() == e.current[0].Expected && e.current[0].Size == 1 {
		return nil, window{} // Further samples would only prolong the batch, as on most CPUs.
	}
	candidates := slices.DeleteFunc(slices.Clone(all.samples), func(s *Sample[K, V]) bool {
		return s.account.rank < from
	})
	slices.SortStableFunc(candidates, func(a, b *Sample[K, V]) int {
		return cmp.Compare(max(a.account.rank, to-1), max(b.account.rank, to-1))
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
			more := s.fill
			if s.PrefilledSize == p.Size {
				more = 0
			}
			if len(members) < p.Size && t+p.P99+fill+more <= min(earliest, s.due) {
				members = append(members, s)
				fill += more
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

// lanesOf returns the production lanes with only the samples of some lines. These lines have the ranks from `from` up
// to but excluding `to`.
func (q *Queue[K, V]) lanesOf(from, to int) []*lane[K, V] {
	return selectSamples(q.lanes[line], func(s *Sample[K, V]) bool {
		return from <= s.account.rank && s.account.rank < to
	})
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

// hold is the part of an executor that one line has in a running batch.
type hold struct {
	account        *Account
	samples        int
	units, charged float64
}

// chargeLines records that the lines of a production batch start to use an executor, in proportion to their samples.
//
// A GPU is busy all the time even at a low load, because its batches are then small. So as long as no waiting line loses
// frames, a line is charged only the time that its samples would need in full batches.
func (q *Queue[K, V]) chargeLines(r *runningBatch, batch []*Sample[K, V], now time.Time) {
	contended := slices.ContainsFunc(q.waiting, func(a *Account) bool { return a.losing })
	largest := r.estimate.current[r.estimate.efficient[len(r.estimate.efficient)-1]]
	units := 1 / float64(len(batch))
	for _, s := range batch {
		at := slices.IndexFunc(r.holds, func(h hold) bool { return h.account == s.account })
		if at < 0 {
			at = len(r.holds)
			r.holds = append(r.holds, hold{account: s.account})
		}
		charged := units
		if !contended {
			charged = min(units, float64(largest.Expected/time.Duration(largest.Size)+s.fill)/float64(r.expected))
		}
		r.holds[at].samples++
		r.holds[at].units += units
		r.holds[at].charged += charged
		if s.Continues {
			r.continues = s.account
		}
	}
	for _, h := range r.holds {
		h.account.Serve(h.samples)
		h.account.running += h.samples
		q.lines.Hold(h.account, h.units, h.charged, now)
	}
	q.forgetServedLines()
}

// releaseLines undoes chargeLines when the batch has ended.
func (q *Queue[K, V]) releaseLines(r *runningBatch, now time.Time) {
	for _, h := range r.holds {
		h.account.running -= h.samples
		q.lines.Release(h.account, h.units, h.charged, now)
	}
	r.holds = r.holds[:0]
}

// forgetServedLines removes the lines without waiting samples from q.waiting.
func (q *Queue[K, V]) forgetServedLines() {
	q.waiting = slices.DeleteFunc(q.waiting, func(a *Account) bool { return a.waiting == 0 })
}

// maxAnticipation limits how long an executor waits for the next step of a frame.
const maxAnticipation = 10 * time.Millisecond

// anticipate returns how long an executor should wait before it starts the batch w. It waits briefly if it has just
// finished a step of another line's frame, such as locating the part, because that frame's next step is about to be
// queued. Otherwise such a frame would wait for a running batch at each step. This is anticipatory scheduling (Iyer and
// Druschel, 2001).
//
// The batch of a line above its share always waits. A flood needs about a second to count as above its share, so a batch
// also waits if its line has the higher debt, and if the batch would still be in time.
func (q *Queue[K, V]) anticipate(r *runningBatch, first *Sample[K, V], w window, t time.Duration) time.Duration {
	a := r.continues
	if a == nil || a.waiting > 0 || q.closed || q.lines.Above(a) || first.account == nil {
		return 0
	}
	until := r.ended + min(w.duration/8, maxAnticipation)
	if q.lines.Above(first.account) || a.Precedes(first.account) && until+w.duration <= first.due {
		return max(until-t, 0)
	}
	return 0
}

// Uses returns each production line's use of the executors.
func (q *Queue[K, V]) Uses(now time.Time) []Use { return q.lines.Uses(now) }
