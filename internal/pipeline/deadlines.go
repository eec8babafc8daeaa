package pipeline

import (
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// pooledTimer is a pooled one-shot timer. The zero value never fires.
type pooledTimer struct {
	c     <-chan time.Time
	timer *time.Timer
	// pool takes the timer back after use. Pooling pays because each frame needs two timers, and a new timer allocates
	// 500 bytes.
	pool *sync.Pool
}

func (c *Coordinator) timerAt(t time.Time) pooledTimer {
	if t.IsZero() {
		return pooledTimer{}
	}
	timer, ok := c.timers.Get().(*time.Timer)
	if ok {
		timer.Reset(time.Until(t))
	} else {
		timer = time.NewTimer(time.Until(t))
	}
	return pooledTimer{c: timer.C, timer: timer, pool: &c.timers}
}

// stop returns the timer to the pool. Call it once, after the last receive from c.
func (a pooledTimer) stop() {
	if a.timer != nil {
		a.timer.Stop()
		a.pool.Put(a.timer)
	}
}

// recordWait is the minimum time allowed for recording a frame that arrives after its deadline. If recording does not
// finish in the time allowed, the camera gets a fallback verdict.
const recordWait = time.Second

// replyTimer returns a timer that fires when the reply is due, normally at job.Deadline minus the reply margin.
//
// If the deadline has already passed, the frame gets a fresh time budget. Nobody is waiting for its verdict any more,
// and replying before it is recorded would only make the camera resend it.
func (c *Coordinator) replyTimer(job inspection.Job) pooledTimer {
	switch {
	case job.Deadline.IsZero():
		return pooledTimer{}
	// The deadline has not passed yet. A frame that expired in transit arrives with a nominal 1 ns left, so compare
	// with 1 µs rather than zero.
	case time.Until(job.Deadline) > time.Microsecond:
		return c.timerAt(job.Deadline.Add(-c.replyMargin(job)))
	case job.Recipe == nil:
		return c.timerAt(time.Now().Add(recordWait))
	default:
		return c.timerAt(time.Now().Add(max(job.Recipe.Budget, recordWait)))
	}
}

// replyMargin returns the time to reserve for sending the reply. This is Config.ReplyMargin, but at most a quarter of
// the remaining time, so that a tight deadline still leaves time for judging.
func (c *Coordinator) replyMargin(job inspection.Job) time.Duration {
	return min(c.cfg.ReplyMargin, max(0, time.Until(job.Deadline)/4))
}

// decideBy returns when to stop waiting for the inspector, or the zero time if there is no deadline.
//
// The result must be committed before the reply is due, so decideBy reserves the p85 commit latency, but at most half
// of the remaining time. Reserving the p99, which is ten times a typical commit, would cut off more inspections than it
// would save from slow commits. With the p70, an overloaded node answered twice as many frames after their deadline.
func (c *Coordinator) decideBy(job inspection.Job) time.Time {
	if job.Deadline.IsZero() {
		return time.Time{}
	}
	last := job.Deadline.Add(-c.replyMargin(job))
	return last.Add(-min(c.latency.p85(), max(0, time.Until(last)/2)))
}

// commitBy returns the latest time at which a frame's commit should start. This is the time when the reply is due,
// minus the 99th percentile of commit latency. The zero time means no limit.
func (c *Coordinator) commitBy(job inspection.Job) time.Time {
	if job.Deadline.IsZero() {
		return time.Time{}
	}
	return job.Deadline.Add(-c.replyMargin(job) - c.latency.p99())
}
