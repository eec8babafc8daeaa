package routing

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/assay-vision/assay/cluster"
	"github.com/assay-vision/assay/inspection"
)

const (
	// draws is how many other nodes are looked at for a frame. Were it all, every node would choose the same one.
	draws = 2
	// minGain is by which share of its own time a frame must be done sooner elsewhere: sending costs both nodes time.
	minGain = 1.0 / 8
	// probeTimeout bounds a request for a quote.
	probeTimeout = 2 * time.Second
)

// Engine judges on this node and says when it would.
type Engine interface {
	inspection.Inspector
	// Forecast is the zero value where nothing is known.
	Forecast(job inspection.Job) inspection.Forecast
}

// Router is an inspection.Inspector that lets a frame be judged where that is done first: by this node's engine, or by
// one of two other nodes that are drawn for each frame. A frame is sent on at most once, and what comes of it is this
// node's to record.
type Router struct {
	local   Engine
	members func() []cluster.Member
	dial    func(to cluster.Member) (peer, error)
	log     *slog.Logger
	frames  *prometheus.CounterVec
	silent  prometheus.Counter

	ctx  context.Context // ends with Close
	stop context.CancelFunc
	work sync.WaitGroup

	mu      sync.Mutex
	closed  bool
	backlog backlog               // of this node's own engine
	peers   map[string]*peerState // by Member.ID
}

var _ inspection.Inspector = (*Router)(nil)

// What came of a frame that was sent to another node.
const (
	judged    = "judged"
	refused   = "refused"
	broken    = "broken"    // the call ended without an answer
	abandoned = "abandoned" // nobody waited for it any more: this node was first, or the frame was given up
)

// NewRouter returns a router over this node's engine. members returns the other nodes, see cluster.Membership.Members.
// Close must be called when no frame is under way any more.
func NewRouter(
	local Engine,
	members func() []cluster.Member,
	to cluster.Transport,
	log *slog.Logger,
	reg prometheus.Registerer,
) *Router {
	f := promauto.With(reg)
	r := &Router{
		local:   local,
		members: members,
		log:     log,
		peers:   map[string]*peerState{},
		dial:    func(m cluster.Member) (peer, error) { return dial(to, m) },
		frames: f.NewCounterVec(
			prometheus.CounterOpts{
				Name: "assay_cluster_forwarded_total",
				Help: "Frames that were sent to another node, by what came of it.",
			},
			[]string{"outcome"},
		),
		silent: f.NewCounter(
			prometheus.CounterOpts{
				Name: "assay_cluster_silent_total",
				Help: "Frames that were begun here too because the node that had them fell silent.",
			},
		),
	}
	for _, outcome := range []string{judged, refused, broken, abandoned} {
		r.frames.WithLabelValues(outcome)
	}
	r.ctx, r.stop = context.WithCancel(context.Background())
	return r
}

// Close ends what is in flight to other nodes. It may be called twice.
func (r *Router) Close(context.Context) error {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.stop()
	r.work.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	var errs []error
	for id := range r.peers {
		errs = append(errs, r.forget(id))
	}
	return errors.Join(errs...)
}

// Inspect implements inspection.Inspector. Errors are always those of this node's engine.
func (r *Router) Inspect(ctx context.Context, job inspection.Job) (inspection.Judgement, error) {
	if mustStayLocal(job) {
		return r.local.Inspect(ctx, job)
	}
	local := r.local.Forecast(job)
	if !local.Known() {
		return r.local.Inspect(ctx, job)
	}
	if t := r.choose(
		job,
		local,
	); t != nil { //nolint:contextcheck // its probes outlive the frame and end with the router
		return r.send(ctx, job, t)
	}
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.backlog.settle(local.Each)
	}()
	return r.local.Inspect(ctx, job)
}

// mustStayLocal reports whether a frame is judged locally in any case. Only this node knows that an image is
// repeated; and a frame that ended without an answer before may be one that kills nodes.
func mustStayLocal(job inspection.Job) bool {
	return job.Recipe == nil || job.Repeated || job.Frame.Attempt > 1
}

// route is the decision to forward one frame.
type route struct {
	to              *peerState
	quote           *quote
	ready           cluster.Ready // the node's metadata when it was chosen
	each            time.Duration // what the frame counts there
	expectedLatency time.Duration
	done            time.Duration // when the answer is expected, from the start
}

// choose returns the route to a node that is done with a frame sooner than this one, or nil.
func (r *Router) choose(job inspection.Job, local inspection.Forecast) (best *route) {
	members := r.members()
	now := time.Now()
	k := kind{job.Recipe.Digest, job.Model.Digest}
	r.mu.Lock()
	defer r.mu.Unlock()
	least := r.backlog.done(local, now) - time.Duration(minGain*float64(local.Takes))
	drawn := 0
	for _, i := range rand.Perm(len(members)) {
		if drawn == draws {
			break
		}
		p := r.stateOf(&members[i], members)
		q := p.quoteFor(k)
		if !p.accepts(job, q) {
			continue
		}
		stale := now.Sub(q.at) >= quoteTTL
		if stale && !job.Deadline.IsZero() && p.member.Load.Wait > job.Deadline.Sub(now) {
			continue
		}
		if p.conn == nil && !r.connect(p) {
			continue
		}
		if (stale || p.silent) && now.Sub(p.lastProbe) >= quoteTTL {
			r.probe(p, q, job, now)
		}
		if p.silent {
			continue
		}
		drawn++
		f := p.forecast(q, local, now)
		latency := q.expectedLatency(job, now)
		if done := p.backlog.done(f, now) + latency; done < least {
			least = done
			best = &route{
				to:              p,
				quote:           q,
				ready:           p.member.Ready,
				each:            f.Each,
				expectedLatency: latency,
				done:            done,
			}
		}
	}
	if best == nil {
		r.backlog.add(local.Each, now)
		return nil
	}
	best.to.backlog.add(best.each, now)
	best.to.sent += best.each
	return best
}

// stateOf returns what is known of a member. mu is held.
func (r *Router) stateOf(m *cluster.Member, all []cluster.Member) *peerState {
	p := r.peers[m.ID]
	if p == nil {
		for id := range r.peers {
			if !slices.ContainsFunc(all, func(m cluster.Member) bool {
				return m.ID == id
			}) {
				_ = r.forget(id) // it is gone
			}
		}
		p = &peerState{quotes: map[kind]*quote{}}
		r.peers[m.ID] = p
	}
	p.member = *m
	return p
}

// forget closes the connection to a node; what is in flight there is judged here. mu is held.
func (r *Router) forget(id string) error {
	p := r.peers[id]
	delete(r.peers, id)
	if p.conn == nil {
		return nil
	}
	return p.conn.Close()
}

// connect opens the connection to a node. mu is held.
func (r *Router) connect(p *peerState) bool {
	conn, err := r.dial(p.member)
	if err != nil {
		r.log.Warn("a member of the cluster cannot be called: correct its address", "member", p.member.Name, "err", err)
		return false
	}
	p.conn = conn
	return true
}

// probe asks a node when it would be done with a frame like this one, unless it has not answered the last question. mu
// is held.
func (r *Router) probe(p *peerState, q *quote, job inspection.Job, now time.Time) {
	if r.closed || p.probing {
		return
	}
	p.probing = true
	p.lastProbe = now
	conn := p.conn
	ready := p.member.Ready
	whole := r.local.Forecast(job)
	job.Frame.Image.Data = nil
	bare := r.local.Forecast(job)
	r.work.Go(func() {
		ctx, end := context.WithTimeout(r.ctx, probeTimeout)
		defer end()
		answer, err := r.judgeAt(ctx, conn, job, 0, true)
		r.mu.Lock()
		defer r.mu.Unlock()
		if p.probing = false; err != nil {
			return
		}
		q.recordRefusal(answer.refusal, ready)
		p.recordForecast(q, inflate(answer.next, whole, bare), time.Now())
	})
}

// inflate makes the forecast of a frame of that of one without an image, in the proportion that both have here.
func inflate(f, whole, bare inspection.Forecast) inspection.Forecast {
	if whole.Known() && bare.Known() && bare.Each > 0 {
		f.Takes = time.Duration(float64(f.Takes) * float64(whole.Takes) / float64(bare.Takes))
		f.Each = time.Duration(float64(f.Each) * float64(whole.Each) / float64(bare.Each))
	}
	return f
}
