package custody

import (
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// alarm rings once, or never.
type alarm struct {
	c     <-chan time.Time
	timer *time.Timer
	pool  *sync.Pool // of timers that are stopped: each frame needs two, and a new one costs half a kB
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

// stop must be called once, when nobody listens any more.
func (a alarm) stop() {
	if a.timer != nil {
		a.timer.Stop()
		a.pool.Put(a.timer)
	}
}

// recordWait is the least time that the reply to a frame that came too late waits for the record.
const recordWait = time.Second

// replyAlarm rings when the reply must leave: the deadline less the way out. No gate waits for the reply to a frame
// whose deadline had passed when it came. The camera only wants to know that it is recorded, or else it sends it again:
// it gets the time of a frame that is not late.
func (d *Desk) replyAlarm(job inspection.Job) alarm {
	switch {
	case job.Deadline.IsZero():
		return alarm{}
	case time.Until(job.Deadline) > time.Microsecond: // a budget that was used up on its way comes as a nanosecond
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

// decideBy is when the desk stops waiting for the engine: the reply deadline less the measured 70th percentile of a
// commit, but never so early that the engine has less than half of what is left. Zero means never. A larger reserve
// would give up more frames than it gets recorded: few are judged just then, and the median commit takes a tenth of the
// 99th percentile.
func (d *Desk) decideBy(job inspection.Job) time.Time {
	if job.Deadline.IsZero() {
		return time.Time{}
	}
	last := job.Deadline.Add(-d.margin(job))
	return last.Add(-min(d.reserve.p70(), max(0, time.Until(last)/2)))
}

// commitBy is until when the commit of a frame's answer may be delayed: the reply deadline less the measured 99th
// percentile of a commit that is not. Zero means that nobody waits.
func (d *Desk) commitBy(job inspection.Job) time.Time {
	if job.Deadline.IsZero() {
		return time.Time{}
	}
	return job.Deadline.Add(-d.margin(job) - d.reserve.p99())
}
