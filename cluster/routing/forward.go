package routing

import (
	"context"
	"errors"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// errRefused means that another node declined to inspect a frame. Callers of Router never see this error, because the
// frame is then inspected locally.
var errRefused = errors.New("refused by another node")

// attemptResult is the result of judging a frame locally or on a peer.
type attemptResult struct {
	judgement inspection.Judgement
	err       error
	local     bool
}

// forward sends a frame to another node for inspection. If that node fails, refuses or stops responding, forward also
// inspects the frame locally. The first successful result wins.
// A node that is merely slow does not trigger a local inspection, even close to the deadline. That would double the
// work of an overloaded cluster.
func (r *Router) forward(ctx context.Context, job inspection.Job, t *route) (inspection.Judgement, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan attemptResult, 2)
	pending := 0
	hedging := false
	launch := func(judge func() attemptResult) {
		pending++
		// Give each attempt its own reference to the image, because the slower attempt may still be running when
		// forward returns.
		image := job.Frame.Image.Data.Ref()
		r.wg.Go(func() {
			defer image.Release()
			results <- judge()
		})
	}
	local := func() {
		hedging = true
		launch(func() attemptResult {
			var j inspection.Judgement
			err := inspection.CatchPanic(func() (err error) {
				j, err = r.local.Inspect(ctx, job)
				return err
			})
			return attemptResult{j, err, true}
		})
	}
	launch(func() attemptResult { return r.callPeer(ctx, job, t) })
	overdue := time.NewTimer(t.expectedTime)
	defer overdue.Stop()
	var probedAt time.Time
	var lastErr error
	for pending > 0 {
		select {
		case o := <-results:
			pending--
			if o.err == nil {
				return o.judgement, nil
			}
			if o.local {
				lastErr = o.err
				if inspection.ReasonFor(lastErr).DecidedByRule() {
					// Do not wait for the peer, because the frame would fail in the same way on any node.
					return inspection.Judgement{}, lastErr
				}
			} else if !hedging {
				// The peer failed, so inspect the frame locally. The engine checks for itself whether enough time is
				// left.
				local()
			}
		case <-overdue.C:
			switch {
			case hedging:
			case !probedAt.IsZero() && r.suspendIfSilent(t.peer, probedAt):
				local()
			default:
				// The answer is overdue. Probe the peer to find out whether it is dead or merely slow.
				probedAt = time.Now()
				r.probeOverdue(t, job) //nolint:contextcheck // the probe outlives the frame and ends with the router
				overdue.Reset(t.probeGrace())
			}
		case <-ctx.Done():
			return inspection.Judgement{}, ctx.Err()
		}
	}
	return inspection.Judgement{}, lastErr
}

// probeGrace returns how long to wait for a sign of life from a peer whose answer is overdue. After that time, the
// router stops sending frames to the peer.
func (t *route) probeGrace() time.Duration { return t.expectedTime/2 + overdueGrace }

// probeOverdue checks whether a peer with an overdue answer is still alive, by sending it a request without an image.
func (r *Router) probeOverdue(t *route, job inspection.Job) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.probe(t.ranking, t.peer, t.quote, job, time.Now())
}

// suspendIfSilent stops forwarding frames to p if p has not replied since the given time. It returns true in that case.
func (r *Router) suspendIfSilent(p *peerState, since time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !p.lastReply.Before(since) {
		return false
	}
	r.hedged.Inc()
	r.suspend(p, "an answer is overdue")
	return true
}

// suspend stops forwarding to a peer until it replies again. mu must be held.
func (r *Router) suspend(p *peerState, reason string) {
	if !p.suspended {
		r.log.Warn("a member gets no frames until it responds again", "member", p.member.Name, "why", reason)
	}
	p.suspended = true
}

// callPeer sends a frame and updates the peer's state from the reply.
func (r *Router) callPeer(ctx context.Context, job inspection.Job, t *route) attemptResult {
	start := time.Now()
	job.Origin = t.origin
	answer, err := r.judgeGuarded(ctx, t.peer.conn, job, t.expectedLatency, false)
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	t.peer.backlog.remove(job.Frame.Key.Line, t.cost)
	if err != nil {
		if ctx.Err() != nil {
			r.frames.WithLabelValues(outcomeAbandoned).Inc()
			return attemptResult{err: err}
		}
		r.frames.WithLabelValues(outcomeBroken).Inc()
		r.suspend(t.peer, err.Error())
		return attemptResult{err: err}
	}
	if t.peer.recordForecast(t.quote, answer.forecast, now) {
		t.ranking.invalidate()
	}
	t.quote.latency = max(now.Sub(start)-answer.took, 0)
	t.quote.latencyAt = now
	if answer.refusal != "" {
		r.frames.WithLabelValues(outcomeRefused).Inc()
		t.quote.recordRefusal(answer.refusal, t.ready)
		return attemptResult{err: errRefused}
	}
	r.frames.WithLabelValues(outcomeJudged).Inc()
	answer.judgement.Timings.Forward = t.quote.latency
	return attemptResult{judgement: answer.judgement}
}

// judgeGuarded calls p.judge and converts a panic into an error, so that callers handle the panic like a broken
// connection.
func (r *Router) judgeGuarded(
	ctx context.Context,
	p peer,
	job inspection.Job,
	reserve time.Duration,
	probeOnly bool,
) (answer reply, err error) {
	err = inspection.CatchPanic(func() (err error) {
		answer, err = p.judge(ctx, job, reserve, probeOnly)
		return err
	})
	if stack := inspection.PanicStack(err); stack != "" {
		r.log.Error("a call to another node panicked; please report it", "err", err, "stack", stack)
	}
	return answer, err
}
