package routing

import (
	"context"
	"errors"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// minReductionGain is how much sooner a reduced image must be judged than the whole frame. A smaller gain is within
	// the error of the forecasts, and not worth the CPU time of the camera's node.
	minReductionGain = time.Millisecond
	// reductionPause is how long a peer gets only whole frames of a recipe after it could not judge a reduced image.
	reductionPause = time.Minute
)

// reduction describes how a frame could travel as a reduced image, which has only the pixels that the recipe's models
// see. The zero value means that the frame can only travel whole. See ADR 0029.
type reduction struct {
	bytes     int                 // bytes is the size of the reduced image.
	forecast  inspection.Forecast // forecast is this node's time to make the reduced image.
	isTooLate bool                // isTooLate is true if this node has had no time to make the reduced image.
	// image and timings are set once the reduced image has been made.
	image   []byte
	timings inspection.Timings
}

// reductionOf returns how the frame could be reduced. A frame that would not shrink to half, such as a small JPEG,
// always travels whole.
func (r *Router) reductionOf(job inspection.Job) reduction {
	bytes, f := r.local.ForecastReduction(job)
	if bytes == 0 || 2*bytes > job.Frame.Image.Data.Len() {
		return reduction{}
	}
	return reduction{bytes: bytes, forecast: f}
}

// reducedRoute returns the alternative to the route `whole` on which the frame travels reduced, or nil if there is none.
// The argument f is the peer's forecast for the whole frame.
func (c *choice) reducedRoute(whole route, f inspection.Forecast) *route {
	p, q := whole.peer, whole.quote
	if c.reduction.bytes == 0 || c.now.Before(q.wholeUntil) {
		return nil
	}
	t := whole
	t.isReduced = true
	if c.reduction.image == nil {
		t.reduceTime = c.router.reducing.finishTime(t.line, c.reduction.forecast, c.now)
	}
	t.estimate(q.withoutDecoding(f, p), c.reduction.bytes, c.now)
	return &t
}

// shedOverload returns the two routes of a frame, or nil in place of a route that would make the frames late that this
// node is reducing:
//   - The whole frame must not occupy the link for longer than reducing takes, because their images would wait behind it.
//   - Under a lasting overload, the wait for reducing may take only half of the frame's slack. Otherwise every frame
//     would be reduced at the last moment, and any delay would waste that work.
func (c *choice) shedOverload(whole, reduced *route) (_, _ *route) {
	r := c.router
	if reduced == nil || len(r.reducing.pending) == 0 {
		return whole, reduced
	}
	idle := inspection.Forecast{Takes: c.reduction.forecast.Takes, Each: c.reduction.forecast.Each}
	if whole.peer.link.timeFor(float64(whole.bytes)) > idle.Takes {
		whole = nil
	}
	slack := c.left - (reduced.expectedTime - reduced.reduceTime) - idle.Takes
	wait := r.reducing.finishTime(reduced.line, idle, c.now) - idle.Takes
	if c.awaitsReduction(reduced) && c.now.Sub(r.reducingSince) >= c.left && wait > max(slack/2, 0) {
		reduced = nil
	}
	return whole, reduced
}

// withDecoding converts a peer's forecast for a reduced image into one for the whole frame. Quotes always describe the
// whole frame, so that replies of both kinds can renew them. Until the peer has judged a whole frame, it is assumed to
// decode as fast as this node, which needs the time `here`.
func (q *quote) withDecoding(f inspection.Forecast, p *peerState, here time.Duration) inspection.Forecast {
	if !f.Known() {
		return f
	}
	if !q.hasDecoded {
		q.decoding = here
	}
	f.Takes += q.decoding
	f.Each += q.decoding / p.threads()
	return f
}

// withoutDecoding is the inverse of withDecoding.
func (q *quote) withoutDecoding(f inspection.Forecast, p *peerState) inspection.Forecast {
	const leastShare = 16 // A measured decoding time can exceed the whole forecast, so a part of the forecast is kept.
	f.Takes = max(f.Takes-q.decoding, f.Takes/leastShare)
	f.Each = max(f.Each-q.decoding/p.threads(), f.Each/leastShare)
	return f
}

// observeDecoding records how long the peer needed to turn a whole frame into its models' inputs.
func (q *quote) observeDecoding(t inspection.Timings) {
	took := t.Decode + t.ComputeInput
	if !q.hasDecoded {
		q.decoding = took
	}
	q.hasDecoded = true
	q.decoding += (took - q.decoding) / 4
}

func (p *peerState) threads() time.Duration { return time.Duration(max(p.member.Load.Threads, 1)) }

// reduce makes the reduced image for route t, and stores it in the offer. It returns a judgement instead if no model
// needs to see the frame. If the frame cannot be reduced, for example because its part is misshapen, reduce cancels the
// route, and the offer has no reduced route any more.
func (r *Router) reduce(ctx context.Context, o *offer, t *route) *inspection.Judgement {
	job := o.job
	if !job.Deadline.IsZero() {
		job.Deadline = job.Deadline.Add(t.reduceTime - t.expectedTime)
	}
	var made inspection.Reduction
	err := inspection.CatchPanic(func() (err error) {
		made, err = r.local.Reduce(ctx, job)
		return err
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reducing.remove(t.line, o.reduction.forecast.Each)
	if errors.Is(err, inspection.ErrDeadline) || errors.Is(err, inspection.ErrOverloaded) {
		t.peer.backlog.remove(t.line, t.cost)
		o.reduction.isTooLate = true
		return nil
	}
	if err != nil || made.Judgement != nil {
		t.peer.backlog.remove(t.line, t.cost)
		o.reduction = reduction{}
		return made.Judgement
	}
	o.reduction.image = made.Image
	o.reduction.bytes = len(made.Image)
	o.reduction.timings = made.Timings
	t.expectedTime -= t.reduceTime
	t.beginTransfer(len(made.Image), time.Now())
	return nil
}

// jobFor returns the job to send on route t.
func (o *offer) jobFor(t *route) inspection.Job {
	job := o.job
	job.Origin = t.origin
	if t.isReduced {
		data := inspection.NewBuffer(nil, o.reduction.image)
		job.Frame.Image = inspection.Image{Format: inspection.FormatReduced, Data: data}
	}
	return job
}

// complete adds this node's part of the work to a peer's judgement of the reduced image. The peer does not send that
// image back, so the pipeline gets this node's copy to keep.
func (r *reduction) complete(j *inspection.Judgement) {
	j.Timings.Queue += r.timings.Queue
	j.Timings.Decode += r.timings.Decode
	j.Timings.ComputeInput += r.timings.ComputeInput
	if j.Verdict == inspection.Pass {
		j.Reduced = r.image
	}
}
