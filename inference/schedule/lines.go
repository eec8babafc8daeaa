package schedule

import (
	"slices"
	"time"
)

// This file connects the Queue, which forms batches, with the arbiter, which decides whose samples may run.

// fairBatch chooses the next production batch if the shares of the lines matter. Otherwise the lane is nil.
func (q *Queue[K, V]) fairBatch(t time.Duration) (*lane[K, V], window) {
	if len(q.arbiter.waiting) < 2 {
		return nil, window{}
	}
	g, sharesMatter := q.arbiter.decide(queueOutlook[K, V]{q, t}, q.epoch.Add(t))
	if !sharesMatter {
		return nil, window{}
	}
	return q.grantedBatch(g, t)
}

// chargeLines records that the lines of a production batch start to use an executor, in proportion to their samples.
//
// A GPU is busy all the time even at a low load, because its batches are then small. So as long as no waiting line loses
// frames, a line is charged only the time that its samples would need in full batches.
func (q *Queue[K, V]) chargeLines(r *runningBatch, batch []*Sample[K, V], now time.Time) {
	contended := q.arbiter.isContended()
	largest := r.estimate.current[r.estimate.efficient[len(r.estimate.efficient)-1]]
	units := r.share / float64(len(batch))
	for _, s := range batch {
		at := slices.IndexFunc(r.holds, func(h hold) bool { return h.account == s.account })
		if at < 0 {
			at = len(r.holds)
			r.holds = append(r.holds, hold{account: s.account})
		}
		charged := units
		if !contended {
			needs := largest.Expected/time.Duration(largest.Size) + s.fill
			charged = min(units, r.share*float64(needs)/float64(r.expected))
		}
		r.holds[at].samples++
		r.holds[at].units += units
		r.holds[at].charged += charged
		if s.Continues {
			r.continues = s.account
		}
	}
	q.arbiter.start(r.holds, now)
}

// maxAnticipation limits how long an executor waits for the next step of a frame.
const maxAnticipation = 10 * time.Millisecond

// anticipate returns how long an executor should wait before it starts the batch w. It may wait briefly if it has just
// finished a step of another line's frame, such as locating the part, because that frame's next step is about to be
// queued. Otherwise such a frame would wait for a running batch at each step. This is anticipatory scheduling (Iyer and
// Druschel, 2001).
func (q *Queue[K, V]) anticipate(r *runningBatch, first *Sample[K, V], w window, t time.Duration) time.Duration {
	if r.continues == nil || q.closed || first.account == nil {
		return 0
	}
	until := r.ended + min(w.duration/8, maxAnticipation)
	if !q.arbiter.waitsFor(r.continues, first.account, until+w.duration <= first.due) {
		return 0
	}
	return max(until-t, 0)
}

// Uses returns each production line's use of the executors.
func (q *Queue[K, V]) Uses(now time.Time) []Use { return q.arbiter.Uses(now) }
