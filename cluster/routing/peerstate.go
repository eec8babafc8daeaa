package routing

import (
	"time"

	"github.com/assay-vision/assay/cluster"
	"github.com/assay-vision/assay/inspection"
)

const (
	// quoteTTL is for how long a node's quote is valid; then it is asked again, and its gossiped load counts meanwhile.
	quoteTTL = 100 * time.Millisecond
	// grace is how late an answer may be, beside half of its forecast, before its node counts as silent.
	grace = 20 * time.Millisecond
	// Latency is estimated if no frame was sent for latencyTTL: a network of 1 Gbit/s, and a millisecond for all else.
	latencyTTL            = time.Second
	assumedBytesPerSecond = 100_000_000
	minLatency            = time.Millisecond
	// maxKinds bounds what is kept of one node: recipes have revisions.
	maxKinds = 256
)

// kind is what frames have in common that take about the same time: the digests of their recipe and model.
type kind struct{ recipe, model string }

// backlog is the work that this node has in flight on a node, itself included, in time: each frame counts for as long
// as it makes the next one wait.
type backlog struct {
	pending time.Duration // of frames without an answer
	until   time.Time     // when the node would be through with them if it had nothing else to do
}

func (t *backlog) add(each time.Duration, now time.Time) {
	if t.until.Before(now) {
		t.until = now
	}
	t.pending, t.until = t.pending+each, t.until.Add(each)
}

func (t *backlog) settle(each time.Duration) {
	if t.pending -= each; t.pending <= 0 {
		*t = backlog{}
	}
}

// done returns after how long a node can be done with another frame at the earliest, by what it has of this node alone.
func (t *backlog) done(f inspection.Forecast, now time.Time) time.Duration {
	return max(f.Done(), t.until.Sub(now)+f.Each, t.pending-f.Takes/2+f.Each) // what runs is half done on average
}

// peerState is what is known of one other node. It belongs to Router.mu.
type peerState struct {
	member    cluster.Member
	conn      peer      // nil until something is sent
	lastReply time.Time // when it said anything last
	silent    bool      // an answer is overdue or a call broke: it gets no frame until it speaks
	lastProbe time.Time // when it was asked last
	probing   bool      // the answer is not here yet
	backlog   backlog
	sent      time.Duration // what its frames of this node ever counted
	quotes    map[kind]*quote
}

// quote is a node's latest forecast for frames of one kind.
type quote struct {
	forecast       inspection.Forecast
	at             time.Time     // when it came
	sent           time.Duration // peerState.sent then
	latency        time.Duration // network time of the last frame, there and back
	latencyAt      time.Time
	readyAtRefusal cluster.Ready // its metadata when it refused such a frame as not ready
	refused        bool
}

func (p *peerState) quoteFor(k kind) *quote {
	q := p.quotes[k]
	if q == nil {
		if len(p.quotes) >= maxKinds {
			clear(p.quotes)
		}
		q = &quote{}
		p.quotes[k] = q
	}
	return q
}

// accepts reports whether the node would judge such a frame, by its metadata and its last refusal.
func (p *peerState) accepts(job inspection.Job, q *quote) bool {
	m := &p.member
	return m.Protocol == inspection.Protocol && m.GRPC != "" && !m.Draining && m.Ready.Has(job) &&
		!(q.refused && q.readyAtRefusal == m.Ready)
}

// expectedLatency returns how much longer a frame takes there, because it is sent there and back.
func (q *quote) expectedLatency(job inspection.Job, now time.Time) time.Duration {
	if now.Sub(q.latencyAt) < latencyTTL {
		return q.latency
	}
	return minLatency + time.Duration(job.Frame.Image.Data.Len())*time.Second/assumedBytesPerSecond
}

// forecast returns when the node would be done with another frame. local is this node's own forecast: the other one is
// taken to be as fast as long as it said nothing.
func (p *peerState) forecast(q *quote, local inspection.Forecast, now time.Time) inspection.Forecast {
	f, age := q.forecast, now.Sub(q.at)
	switch {
	case age >= quoteTTL:
		if !f.Known() {
			f = local
		}
		f.Wait = p.member.Load.Wait
	case f.Wait > 0: // all its threads are busy: what was sent since waits too
		f.Wait = max(f.Wait+p.sent-q.sent-age, 0)
	}
	return f
}

// recordForecast notes a forecast that came with an answer.
func (p *peerState) recordForecast(q *quote, f inspection.Forecast, now time.Time) {
	p.lastReply = now
	p.silent = false
	if f.Known() {
		q.forecast = f
		q.at = now
		q.sent = p.sent
	}
}

// recordRefusal notes why the node did not judge a frame. One that lacks the recipe or the model is not asked again
// before its metadata change; ready is what they were when the frame was sent.
func (q *quote) recordRefusal(reason inspection.Reason, ready cluster.Ready) {
	if reason == inspection.ReasonModelNotReady {
		q.readyAtRefusal = ready
		q.refused = true
	}
}
