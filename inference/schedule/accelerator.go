package schedule

import (
	"slices"
	"time"
)

// An accelerator is one executor with several batches in progress, each on a lane. The queue assumes that it computes
// them in the order in which they started, while their copies and launches overlap (see Point). So a batch that starts
// beside others first waits for them, and Queue.busyUntil is the time from which a new batch would not have to wait.

// maxLaneLead is how long before that time a batch may start. An earlier start would only keep later frames out of the
// batch, and make an urgent one wait behind it. The lead covers a late timer, and an overlap that was not measured.
const maxLaneLead = 5 * time.Millisecond

// LaneBatch is a batch that is in progress on an accelerator.
type LaneBatch struct {
	runningBatch
	size int
}

// NextOnLane is Next for an accelerator with an idle lane. If the decision has a batch, that batch is in progress until
// it is passed to FinishLane.
func (q *Queue[K, V]) NextOnLane(now time.Time) (Decision[K, V], *LaneBatch) {
	q.hasLanes = true
	t := q.clock(now)
	busyUntil := q.busyUntil[0]
	delay := max(busyUntil, t) - t
	if delay > maxLaneLead {
		return Decision[K, V]{Wait: delay - maxLaneLead}, nil
	}
	q.busyUntil[0] = idle
	d := q.decide(0, delay, now)
	if len(d.Batch) == 0 {
		q.busyUntil[0] = busyUntil
		return d, nil
	}
	// The batch gets the smallest lane that holds it, also if the estimates say that this size does not pay.
	d.Size = q.batches[0].estimate.pointFor(len(d.Batch)).Size
	b := &LaneBatch{runningBatch: q.batches[0], size: d.Size}
	q.batches[0].holds = nil
	q.onLanes = append(q.onLanes, b)
	return d, b
}

// FinishLane records that a batch has left its lane. If the batch has succeeded, its time corrects the estimates.
func (q *Queue[K, V]) FinishLane(b *LaneBatch, succeeded bool, now time.Time) {
	t := q.clock(now)
	q.release(&b.runningBatch, t)
	q.batches[0].ended = t
	if succeeded {
		b.estimate.observe(b.size, b.used(t), t)
	}
	q.onLanes = slices.DeleteFunc(q.onLanes, func(other *LaneBatch) bool { return other == b })
	if len(q.onLanes) == 0 {
		q.busyUntil[0] = idle
		return
	}
	p := b.estimate.pointFor(b.size)
	overlap := p.alone(p.Expected) - p.Expected
	q.busyUntil[0] = t - overlap
	for _, other := range q.onLanes {
		q.busyUntil[0] = max(q.busyUntil[0], other.start) + other.estimate.pointFor(other.size).Expected
	}
}

// withoutYielding cuts the samples that yield off a bulk batch that starts with a deadline. Such a batch is not paced,
// so one check of the device would otherwise take a full batch of a replay along.
func (l *lane[K, V]) withoutYielding(w window) window {
	count := l.withDeadline() - w.from
	if count <= 0 || count >= w.count {
		return w
	}
	return l.window(w.from, count, slices.IndexFunc(l.estimate.current, func(p Point) bool { return p.Size >= count }))
}
