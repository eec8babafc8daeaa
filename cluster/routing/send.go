package routing

import (
	"context"
	"errors"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// errRefused stands for an answer without a judgement. Nobody sees it: the local engine then judges.
var errRefused = errors.New("refused by another node")

// outcome is what this node or another one made of a frame.
type outcome struct {
	judgement inspection.Judgement
	err       error
	local     bool
}

// send lets another node judge a frame. This node begins with it too where the other one does not answer, refuses, or
// falls silent; never because the deadline is near, for that would double the work of a cluster that is busy.
func (r *Router) send(ctx context.Context, job inspection.Job, t *route) (inspection.Judgement, error) {
	ctx, end := context.WithCancel(ctx)
	defer end()
	outcomes := make(chan outcome, 2)
	open := 0
	here := false
	begin := func(judge func() outcome) {
		open++
		image := job.Frame.Image.Data.Ref() // who is slower may need it after the answer
		r.work.Go(func() {
			defer image.Release()
			outcomes <- judge()
		})
	}
	local := func() {
		here = true
		begin(func() outcome {
			var j inspection.Judgement
			err := inspection.Guard(func() (err error) {
				j, err = r.local.Inspect(ctx, job)
				return err
			})
			return outcome{j, err, true}
		})
	}
	begin(func() outcome { return r.call(ctx, job, t) })
	overdue := time.NewTimer(t.done)
	defer overdue.Stop()
	var asked time.Time
	var last error
	for open > 0 {
		select {
		case o := <-outcomes:
			open--
			if o.err == nil {
				return o.judgement, nil
			}
			if o.local {
				if last = o.err; inspection.ReasonFor(last).DecidedByRule() {
					return inspection.Judgement{}, last // the frame is at fault, wherever it is judged
				}
			} else if !here {
				local() // the engine refuses it if there is no time
			}
		case <-overdue.C:
			switch {
			case here:
			case !asked.IsZero() && r.fellSilent(t.to, asked):
				local()
			default:
				asked = time.Now()     // who is only slow says so
				r.probeOverdue(t, job) //nolint:contextcheck // the probe outlives the frame and ends with the router
				overdue.Reset(t.slack())
			}
		case <-ctx.Done():
			return inspection.Judgement{}, ctx.Err()
		}
	}
	return inspection.Judgement{}, last
}

// slack is how late an answer may be before its node counts as silent.
func (t *route) slack() time.Duration { return t.done/2 + grace }

// probeOverdue asks a node whose answer is overdue, so that it can say that it lives.
func (r *Router) probeOverdue(t *route, job inspection.Job) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.probe(t.to, t.quote, job, time.Now())
}

// fellSilent reports whether a node whose answer is overdue has said nothing since a time, and then sends it nothing
// more.
func (r *Router) fellSilent(p *peerState, since time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !p.lastReply.Before(since) {
		return false
	}
	r.silent.Inc()
	r.suspend(p, "an answer is overdue")
	return true
}

// suspend sends a node nothing until it speaks. mu is held.
func (r *Router) suspend(p *peerState, why string) {
	if !p.silent {
		r.log.Warn("a member gets no frames until it speaks again", "member", p.member.Name, "why", why)
	}
	p.silent = true
}

// call sends a frame and notes what its node says.
func (r *Router) call(ctx context.Context, job inspection.Job, t *route) outcome {
	start := time.Now()
	answer, err := r.judgeAt(ctx, t.to.conn, job, t.expectedLatency, false)
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	t.to.backlog.settle(t.each)
	if err != nil {
		if ctx.Err() != nil {
			r.frames.WithLabelValues(abandoned).Inc()
			return outcome{err: err}
		}
		r.frames.WithLabelValues(broken).Inc()
		r.suspend(t.to, err.Error())
		return outcome{err: err}
	}
	t.to.recordForecast(t.quote, answer.next, now)
	t.quote.latency = max(now.Sub(start)-answer.took, 0)
	t.quote.latencyAt = now
	if answer.refusal != "" {
		r.frames.WithLabelValues(refused).Inc()
		t.quote.recordRefusal(answer.refusal, t.ready)
		return outcome{err: errRefused}
	}
	r.frames.WithLabelValues(judged).Inc()
	answer.judgement.Timings.Forward = t.quote.latency
	return outcome{judgement: answer.judgement}
}

// judgeAt is peer.judge, with a panic treated like a broken connection.
func (r *Router) judgeAt(
	ctx context.Context,
	p peer,
	job inspection.Job,
	reserve time.Duration,
	ask bool,
) (answer reply, err error) {
	err = inspection.Guard(func() (err error) {
		answer, err = p.judge(ctx, job, reserve, ask)
		return err
	})
	if stack := inspection.PanicStack(err); stack != "" {
		r.log.Error("a call to another node panicked; please report it", "err", err, "stack", stack)
	}
	return answer, err
}
