package schedule

import (
	"time"

	"github.com/assay-vision/assay/inspection"
)

// A guest is a frame that a peer has forwarded although it could be in time on that peer. A run cannot be interrupted,
// so a node accepts only as many guests as cannot make its own lines late. See docs/adr/0029.

// localNeeds describes what a line's frames need if they come from this node's own cameras. Each value moves at once
// towards a greater need, and only slowly towards a smaller one.
type localNeeds struct {
	seen time.Time // seen is when the last such frame arrived. It is zero if none has.
	// slack is how long a sample can wait for other lines and still be in time.
	slack time.Duration
	// executors is how many executors the line uses at once.
	executors float64
}

// noteLocal updates a line's needs when a sample from one of this node's cameras is about to be queued.
func (q *Queue[K, V]) noteLocal(s *Sample[K, V], e *runEstimate, now time.Time) {
	if s.Origin != inspection.OriginLocal || s.due == noDeadline || e.priorOnly {
		return
	}
	a := s.account
	all := len(q.busyUntil)
	samples := a.waiting - a.guests + a.running + 1 + s.Following
	perExecutor := (samples + all - 1) / all
	takes := max(e.pointFor(perExecutor).Expected, time.Duration(float64(perExecutor)*e.minTimePerSample(1)))
	slack := s.due - q.clock(now) - s.fill - time.Duration(float64(takes)*e.p90Ratio)
	executors := float64(min(samples, all))
	if slack < 0 {
		executors = float64(all) // The sample may have to run on all threads.
	}
	n := &a.local
	if now.Sub(n.seen) > lineMemory {
		*n = localNeeds{slack: slack, executors: executors}
	}
	n.seen = now
	n.slack = min(slack, n.slack+time.Duration(ewmaWeight*float64(slack-n.slack)))
	n.executors = max(executors, n.executors+ewmaWeight*(executors-n.executors))
}

// reserved returns how many executors must stay free for this node's own lines that cannot wait for a batch of length
// d. It also returns how many samples of those lines are queued or running. A line that loses frames because it is above
// its share reserves nothing.
func (q *Queue[K, V]) reserved(d time.Duration, now time.Time) (executors, samples int) {
	for _, a := range q.arbiter.accounts {
		if n := &a.local; now.Sub(n.seen) <= lineMemory && n.slack < d && !q.arbiter.losesByExcess(a) {
			executors += int(n.executors + 0.5)
			samples += a.waiting - a.guests + a.running
		}
	}
	return executors, samples
}

// guestLimit returns how many guests may be in flight at once, if each has `samples` samples like s. The result
// `limited` is false if every local line can wait for the longest batch.
func (q *Queue[K, V]) guestLimit(
	s *Sample[K, V],
	e *runEstimate,
	samples int,
	now time.Time,
) (guests int, limited bool) {
	all := len(q.busyUntil)
	largest := e.current[e.efficient[len(e.efficient)-1]].Size
	batchTime := func(size int) time.Duration { return e.pointFor(size).Expected + time.Duration(size)*s.fill }
	if executors, _ := q.reserved(batchTime(largest), now); executors == 0 {
		return 0, false
	}
	others := q.depth[production] - q.guests
	for i, end := range q.busyUntil {
		if r := &q.batches[i]; end != idle && r.priority == production && !r.guest {
			others += r.count
		}
	}
	for ; ; guests++ {
		n := (guests + 1) * samples
		executors, own := q.reserved(batchTime(min((n+all-1)/all, largest)), now)
		if executors > 0 && n+max(others-own, 0)+executors > all {
			return guests, true
		}
	}
}
