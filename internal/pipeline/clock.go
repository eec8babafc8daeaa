package pipeline

import (
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// alarm is a pooled one-shot timer. The zero value never fires.
type alarm struct {
	c     <-chan time.Time
	timer *time.Timer
	pool  *sync.Pool // stopped timers: each frame needs two, and a new one allocates 500 bytes
}

func (d *Desk) alarmAt(t time.Time) alarm {
	if t.IsZero() {
		return alarm{}
	}
	timer, ok := d.timers.Get().(*time.Timer)
	if ok {
		timer.Reset(time.Until(t))
	} else {
		timer = time.NewTimer(time.Until(t))
	}
	return alarm{c: timer.C, timer: timer, pool: &d.timers}
}

// stop returns the timer to the pool. Call it once, after the last receive from c.
func (a alarm) stop() {
	if a.timer != nil {
		a.timer.Stop()
		a.pool.Put(a.timer)
	}
}

// recordWait is the minimum time that a frame which arrived after its deadline waits for its commit.
const recordWait = time.Second

// replyAlarm fires when the reply must be sent: at the deadline minus the reply margin. A frame that arrives after its
// deadline gets a full budget. No gate waits for it, and the camera resends it until it is recorded.
func (d *Desk) replyAlarm(job inspection.Job) alarm {
	switch {
	case job.Deadline.IsZero():
		return alarm{}
	case time.Until(job.Deadline) > time.Microsecond: // a budget that expired in transit arrives as one nanosecond
		return d.alarmAt(job.Deadline.Add(-d.margin(job)))
	case job.Recipe == nil:
		return d.alarmAt(time.Now().Add(recordWait))
	default:
		return d.alarmAt(time.Now().Add(max(job.Recipe.Budget, recordWait)))
	}
}

// margin is the reply margin, but never more than a quarter of what is left: a short budget must leave time to judge.
func (d *Desk) margin(job inspection.Job) time.Duration {
	return min(d.cfg.ReplyMargin, max(0, time.Until(job.Deadline)/4))
}

// decideBy returns when the desk stops waiting for the engine: the reply deadline minus the p70 commit latency. The
// engine always gets at least half of the remaining time. Zero means never. A larger reserve would abandon more frames
// than it saves: few finish that late, and the median commit takes a tenth of the p99.
func (d *Desk) decideBy(job inspection.Job) time.Time {
	if job.Deadline.IsZero() {
		return time.Time{}
	}
	last := job.Deadline.Add(-d.margin(job))
	return last.Add(-min(d.latency.p70(), max(0, time.Until(last)/2)))
}

// commitBy returns how long a frame's commit may be delayed: until the reply deadline minus the p99 commit latency.
// Zero means no limit.
func (d *Desk) commitBy(job inspection.Job) time.Time {
	if job.Deadline.IsZero() {
		return time.Time{}
	}
	return job.Deadline.Add(-d.margin(job) - d.latency.p99())
}
