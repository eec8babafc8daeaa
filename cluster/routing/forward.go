package routing

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// These errors say why a peer gave no judgement. Callers of Router never see them, because another node takes over.
var (
	// errDeclined means that the peer did not run the frame, because it is too busy or not ready.
	errDeclined = errors.New("declined by another node")
	// errRefused means that the peer tried the frame and failed, for example because the image is damaged.
	errRefused = errors.New("refused by another node")
	// errNotSent means that there was no connection, so the peer has not seen the frame.
	errNotSent = errors.New("no connection")
)

// attemptResult is the result of judging a frame locally or on a peer.
type attemptResult struct {
	judgement inspection.Judgement
	err       error
	route     *route // route is nil for this node's own attempt.
}

// forwarding is the state of one frame that has been sent to a peer.
type forwarding struct {
	*offer
	router *Router
	// results has room for all of a frame's attempts: two at peers, and one on this node.
	results chan attemptResult
	pending int

	// awaited is the route of the newest attempt. It is nil once this node has taken over.
	awaited     *route
	isSecondTry bool
	overdue     *time.Timer
	probedAt    time.Time // probedAt is when the awaited peer was asked for a sign of life, or zero.
}

// forward sends a frame to another node for inspection. If that node fails, refuses or stops responding, the frame gets
// a second try at a peer, or this node inspects it. The first successful result wins.
// A node that is merely slow causes no further attempt, even close to the deadline. That would double the work of an
// overloaded cluster.
func (r *Router) forward(ctx context.Context, o *offer, t *route) (inspection.Judgement, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	f := forwarding{offer: o, router: r, results: make(chan attemptResult, 3), overdue: time.NewTimer(t.expectedTime)}
	defer f.overdue.Stop()
	f.send(ctx, t)
	var lastErr error
	for f.pending > 0 {
		select {
		case a := <-f.results:
			f.pending--
			switch {
			case a.err == nil:
				return a.judgement, nil
			case a.route == nil && inspection.ReasonFor(a.err).DecidedByRule():
				// Do not wait for a peer, because the frame would fail in the same way on any node.
				return inspection.Judgement{}, a.err
			case a.route == nil:
				lastErr = a.err
			case a.route == f.awaited:
				f.handleFailure(ctx, a.err)
			}
		case <-f.overdue.C:
			f.handleOverdue(ctx)
		case <-ctx.Done():
			return inspection.Judgement{}, ctx.Err()
		}
	}
	return inspection.Judgement{}, lastErr
}

// launch starts an attempt. Each attempt gets its own reference to the image, because a slower attempt may still be
// running when forward returns.
func (f *forwarding) launch(attempt func() attemptResult) {
	f.pending++
	image := f.job.Frame.Image.Data.Ref()
	results := f.results
	f.router.wg.Go(func() {
		defer image.Release()
		results <- attempt()
	})
}

func (f *forwarding) send(ctx context.Context, t *route) {
	f.awaited = t
	f.probedAt = time.Time{}
	f.overdue.Reset(t.expectedTime)
	r, o := f.router, *f.offer
	f.launch(func() attemptResult { return r.callPeer(ctx, &o, t) })
}

// judgeLocally lets this node take over. The engine checks for itself whether enough time is left.
func (f *forwarding) judgeLocally(ctx context.Context) {
	f.awaited = nil
	f.overdue.Stop()
	local, job := f.router.local, f.job
	f.launch(func() (a attemptResult) {
		a.err = inspection.CatchPanic(func() (err error) {
			a.judgement, err = local.Inspect(ctx, job)
			return err
		})
		return a
	})
}

// handleFailure starts the next attempt after the awaited peer has given an error.
func (f *forwarding) handleFailure(ctx context.Context, err error) {
	switch {
	case errors.Is(err, errDeclined), errors.Is(err, errNotSent):
		f.failed = f.awaited.peer
		f.tryAgain(ctx)
	case errors.Is(err, errRefused) && f.awaited.isReduced:
		f.reduction = reduction{} // The peer may well be able to judge the whole frame.
		f.tryAgain(ctx)
	default: // The frame may have crashed the peer, so no other peer gets it.
		f.judgeLocally(ctx)
	}
}

// handleOverdue finds out whether the awaited peer is dead or merely slow, and starts the next attempt if it is dead.
func (f *forwarding) handleOverdue(ctx context.Context) {
	t := f.awaited
	if !f.probedAt.IsZero() && f.router.suspendIfSilent(t, f.probedAt) {
		f.failed = t.peer
		f.tryAgain(ctx)
		return
	}
	f.probedAt = time.Now()
	f.overdue.Reset(f.router.probeOverdue(t, f.offer)) //nolint:contextcheck // the probe ends with the router
}

// tryAgain gives the frame its one second try at a peer, or else lets this node take over.
func (f *forwarding) tryAgain(ctx context.Context) {
	var next *route
	if !f.isSecondTry {
		f.isSecondTry = true
		next = f.router.chooseAgain(f.offer) //nolint:contextcheck // its probes end with the router
	}
	if next != nil && f.awaitsReduction(next) {
		if j := f.router.reduce(ctx, f.offer, next); j != nil {
			f.awaited = nil
			f.overdue.Stop()
			f.launch(func() attemptResult { return attemptResult{judgement: *j} })
			return
		}
		if f.reduction.image == nil {
			next = f.router.chooseAgain(f.offer) //nolint:contextcheck // as above
		}
	}
	if next == nil {
		f.judgeLocally(ctx)
		return
	}
	f.router.retried.Inc()
	f.send(ctx, next)
}

// probeOverdue checks whether a peer with an overdue answer is still alive, by sending it a request without an image.
// It returns how long to wait for a sign of life. The request may have to wait for the bytes that are on their way.
func (r *Router) probeOverdue(t *route, o *offer) (grace time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	r.probe(t.ranking, t.peer, t.quote, o, now)
	return t.expectedTime/2 + overdueGrace + t.peer.link.timeFor(t.peer.link.onTheWay(now))
}

// suspendIfSilent stops forwarding frames to the peer of route t if that peer has not replied since the given time. It
// returns true in that case.
func (r *Router) suspendIfSilent(t *route, since time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !t.peer.lastReply.Before(since) {
		return false
	}
	r.hedged.Inc()
	r.suspend(t.peer, "an answer is overdue")
	if t.transfer.bytes >= largeTransfer {
		t.peer.link.doubted = true
		t.ranking.invalidate() // Rebuilding the ranking starts the link test.
	}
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
func (r *Router) callPeer(ctx context.Context, o *offer, t *route) attemptResult {
	form := formWhole
	if t.isReduced {
		form = formReduced
	}
	r.sent.WithLabelValues(form).Add(float64(t.transfer.bytes))
	start := time.Now()
	answer, err := r.judgeGuarded(ctx, t.peer.conn, o.jobFor(t), t.expectedLatency, false)
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	t.peer.backlog.remove(t.line, t.cost)
	t.peer.link.end(t.transfer)
	if err != nil {
		if ctx.Err() != nil {
			r.frames.WithLabelValues(outcomeAbandoned).Inc()
			return attemptResult{err: err, route: t}
		}
		r.frames.WithLabelValues(outcomeBroken).Inc()
		r.suspend(t.peer, err.Error())
		return attemptResult{err: err, route: t}
	}
	latency := max(now.Sub(start)-answer.took, 0)
	t.peer.link.observe(t.transfer, latency, now)
	if t.isReduced {
		answer.forecast = t.quote.withDecoding(answer.forecast, t.peer, o.reduction.forecast.Takes)
	} else if answer.refusal == "" {
		t.quote.observeDecoding(answer.judgement.Timings)
	}
	if t.peer.recordForecast(t.quote, answer.forecast, now) {
		t.ranking.invalidate()
	}
	if answer.refusal != "" {
		r.frames.WithLabelValues(outcomeRefused).Inc()
		return attemptResult{err: r.noteRefusal(t, answer, now), route: t}
	}
	r.frames.WithLabelValues(outcomeJudged).Inc()
	answer.judgement.Timings.Forward = latency
	if t.isReduced {
		o.reduction.complete(&answer.judgement)
	}
	return attemptResult{judgement: answer.judgement, route: t}
}

// noteRefusal records a peer's refusal of a frame, and returns errDeclined or errRefused. The caller must hold r.mu.
func (r *Router) noteRefusal(t *route, answer reply, now time.Time) error {
	t.quote.recordRefusal(answer.refusal, t.ready)
	declines := []inspection.Reason{
		inspection.ReasonDeadline,
		inspection.ReasonOverloaded,
		inspection.ReasonModelNotReady,
		inspection.ReasonShutdown,
	}
	if slices.Contains(declines, answer.refusal) {
		return errDeclined
	}
	if t.isReduced {
		if !now.Before(t.quote.wholeUntil) {
			r.log.Warn("a member cannot judge a reduced image, and gets whole frames for a while",
				"member", t.peer.member.Name, "why", answer.detail)
		}
		t.quote.wholeUntil = now.Add(reductionPause)
	}
	return errRefused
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
