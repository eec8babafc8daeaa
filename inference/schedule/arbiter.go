package schedule

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"sort"
	"time"
)

// arbiter decides which production lines may run next, and knows nothing about models or batches. It has the role of
// the rate limiter in Triton, whereas the Queue is the batcher.
//
// The lines with the lowest debts are "protected": their samples run earliest deadline first, and the samples of the
// other lines only use the time that they can spare.
type arbiter struct {
	*Shares
	waiting      []*Account // waiting lists the lines that have queued samples.
	backlogSince time.Time  // backlogSince is when no line was waiting for the last time.
}

// unranked is the rank of a line that has nothing to run.
const unranked = math.MaxInt

// ranks selects the lines whose Account.rank is at least `from` and less than `to`.
type ranks struct{ from, to int }

func (r ranks) contains(a *Account) bool { return r.from <= a.rank && a.rank < r.to }

// outlook tells the arbiter what would become of the queued production samples.
type outlook interface {
	// samples yields the line of each sample, and whether the sample would probably be in time if it ran alone now.
	// Later deadlines tend to come first.
	samples() iter.Seq2[*Account, bool]
	// fits reports whether all samples of some lines would probably be in time, if no other line ran.
	fits(lines ranks) bool
	// canWait reports whether the lines `waiting` are almost sure to be in time, if a batch of the lines `running` goes
	// first. With keepSlack, they must also have time to spare.
	canWait(waiting, running ranks, keepSlack bool) bool
}

// grant is the arbiter's decision. Each waiting line's place in the order of precedence is in its Account.rank.
type grant struct {
	protected ranks // protected begins at rank 0, and has at least one line.
	safe      bool  // safe is false if even the first line cannot have all its samples in time.
	// losesAnyway is true if the first line is above its share, and cannot have all its samples in time.
	losesAnyway bool
}

// decide ranks the waiting lines, and chooses those that are protected. It returns false if the shares do not matter,
// because only one line is waiting, or because all lines can be in time in the order of their deadlines.
func (r *arbiter) decide(o outlook, now time.Time) (grant, bool) {
	lines := r.rankLines(o)
	if len(lines) < 2 {
		return grant{}, false
	}
	n, safe := r.countProtected(lines, o, now)
	return grant{protected: ranks{0, n}, safe: safe, losesAnyway: !safe && r.Above(lines[0])}, n < len(lines)
}

// rankLines returns the waiting lines in their order of precedence, and sets each account's rank. It leaves out a line
// above its share if none of that line's samples is likely to be in time.
func (r *arbiter) rankLines(o outlook) (lines []*Account) {
	for _, a := range r.waiting {
		a.rank = unranked
	}
	for a, isLikely := range o.samples() {
		if a.rank == unranked && (isLikely || !r.Above(a)) {
			a.rank = 0
			lines = append(lines, a)
		}
	}
	slices.Reverse(lines) // Among equal debts, the earlier deadline tends to come first.
	slices.SortStableFunc(lines, func(a, b *Account) int {
		return cmp.Or(cmp.Compare(r.tier(a), r.tier(b)), cmp.Compare(a.debt, b.debt))
	})
	for rank, a := range lines {
		a.rank = rank
	}
	return lines
}

// tier orders the lines before their debts do. A line whose waiting samples could all be in time on another node comes
// after the lines that need this node, unless those are above their share.
func (r *arbiter) tier(a *Account) int {
	switch {
	case r.Above(a):
		return 2
	case a.guests == a.waiting:
		return 1
	}
	return 0
}

// countProtected returns how many of the first lines are protected, which is at least one. These are as many lines as
// can be in time together. The result `safe` is as in grant.
func (r *arbiter) countProtected(lines []*Account, o outlook, now time.Time) (n int, safe bool) {
	n = len(lines)
	if at := slices.IndexFunc(lines, r.losesByExcess); at >= 0 && r.isFlooded(now) {
		n = max(at, 1) // This line will lose frames in any order, so no other line should wait for it.
	}
	if !o.fits(ranks{0, n}) {
		n = sort.Search(n-1, func(i int) bool { return !o.fits(ranks{0, i + 1}) })
		if n == 0 {
			return 1, false
		}
	}
	first := max(1, slices.IndexFunc(lines, r.Above))
	if first >= n || !r.Above(lines[first]) {
		return n, true
	}
	// Under a lasting backlog, a line above its share goes last if it can wait. Otherwise a short budget or many credits
	// would buy it more time, and cameras with long budgets would run out of credits.
	within, above := ranks{0, first}, ranks{first, n}
	if now.Sub(r.backlogSince) > burstAllowance && o.canWait(above, within, false) {
		return first, true
	}
	// That line also must not push the other lines to the edge of their deadlines, where any stall would make them late.
	if !r.Above(lines[0]) && !o.canWait(within, above, lines[first].losing) {
		return first, true
	}
	return n, true
}

// losesByExcess reports whether a line is losing frames while it is above its share.
func (r *arbiter) losesByExcess(a *Account) bool { return a.losing && r.Above(a) }

// isFlooded reports whether the lines above their share ask for nearly all of the executors' time, or for more.
func (r *arbiter) isFlooded(now time.Time) bool {
	const nearlyAll = 0.9
	demand := 0.0
	for _, a := range r.active {
		if r.Above(a) {
			demand += a.demand.PerSecond(now)
		}
	}
	return demand > nearlyAll
}

// isContended reports whether any waiting line is losing frames.
func (r *arbiter) isContended() bool {
	return slices.ContainsFunc(r.waiting, func(a *Account) bool { return a.losing })
}

// waitsFor reports whether a batch of the line `next` should wait briefly for the line `continuing`, whose frame is about
// to queue its next step. The argument canWait says whether that batch would still be in time.
//
// The batch of a line above its share always waits. A flood needs about a second to count as above its share, so a batch
// also waits if its line has the higher debt, and if it can wait.
func (r *arbiter) waitsFor(continuing, next *Account, canWait bool) bool {
	if continuing.waiting > 0 || r.Above(continuing) {
		return false
	}
	return r.Above(next) || continuing.Precedes(next) && canWait
}

// enqueue records that one of a line's samples starts to wait. Its cost is in seconds of all executors.
func (r *arbiter) enqueue(a *Account, cost float64, now time.Time) {
	if len(r.waiting) == 0 {
		r.backlogSince = now
	}
	r.noteDemand(a, cost, now)
	if a.Enqueue(); a.waiting == 1 {
		r.waiting = append(r.waiting, a)
	}
}

// lose records that a waiting sample can no longer be in time.
func (r *arbiter) lose(a *Account) {
	a.Lose()
	r.forgetServedLines()
}

// cancel records that a waiting sample is no longer wanted.
func (r *arbiter) cancel(a *Account) {
	a.Cancel()
	r.forgetServedLines()
}

// hold is the part of an executor that one line has in a running batch.
type hold struct {
	account        *Account
	samples        int
	units, charged float64 // see Shares.Hold
}

// start records that the lines of a batch begin to use an executor. Call finish when the batch has ended.
func (r *arbiter) start(holds []hold, now time.Time) {
	for _, h := range holds {
		h.account.Serve(h.samples)
		h.account.running += h.samples
		r.Hold(h.account, h.units, h.charged, now)
	}
	r.forgetServedLines()
}

// finish undoes start.
func (r *arbiter) finish(holds []hold, now time.Time) {
	for _, h := range holds {
		h.account.running -= h.samples
		r.Release(h.account, h.units, h.charged, now)
	}
}

// forgetServedLines removes the lines without queued samples from r.waiting.
func (r *arbiter) forgetServedLines() {
	r.waiting = slices.DeleteFunc(r.waiting, func(a *Account) bool { return a.waiting == 0 })
}
