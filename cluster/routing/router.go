package routing

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/assay-vision/assay/cluster"
	"github.com/assay-vision/assay/inspection"
)

// probeTimeout is the timeout for asking a peer how soon it could finish a frame.
const probeTimeout = 2 * time.Second

// Engine inspects frames on this node. It can also estimate how soon a frame would be finished.
type Engine interface {
	inspection.Inspector
	// Forecast estimates when the job would finish. It returns the zero value if there is no estimate.
	Forecast(job inspection.Job) inspection.Forecast
	// ForecastReduction estimates the size of the job's reduced image, and when Reduce would return it. The size is 0 if
	// the recipe's frames cannot be reduced.
	ForecastReduction(job inspection.Job) (bytes int, f inspection.Forecast)
	// Reduce prepares the frame for another node. After an error, the whole frame can still be judged.
	Reduce(ctx context.Context, job inspection.Job) (inspection.Reduction, error)
	// Devices returns the devices on which the forecasts are based.
	Devices() []inspection.DeviceStatus
}

// Router is an inspection.Inspector that sends each frame to the node expected to finish it first. It chooses between
// this node and a few randomly drawn peers. A frame is sent to at most two peers, and its result is always recorded
// by this node.
type Router struct {
	local   Engine
	members func() []cluster.Member
	dial    func(to cluster.Member) (peer, error)
	log     *slog.Logger
	frames  *prometheus.CounterVec
	hedged  prometheus.Counter
	retried prometheus.Counter
	sent    *prometheus.CounterVec

	ctx  context.Context // cancelled by Close
	stop context.CancelFunc
	wg   sync.WaitGroup

	mu       sync.Mutex
	closed   bool
	backlog  backlog               // frames in flight on the local engine
	reducing backlog               // frames that the local engine is reducing
	peers    map[string]*peerState // by Member.ID
	rankings map[workloadKey]*ranking
	judged   map[string]uint64 // number of frames judged, by node name
	// dependencies has an entry for each recipe and line whose frames need a peer.
	dependencies map[dependencyKey]*dependency
	// reducingSince is when `reducing` was last empty.
	reducingSince time.Time
	// aloneUntil is when this node would have finished its frames so far if it had forwarded none.
	aloneUntil time.Time
	linkTests  int // number of link tests in flight
}

var _ inspection.Inspector = (*Router)(nil)

// These are the values of the "outcome" label on the metric assay_cluster_forwarded_total.
const (
	outcomeJudged    = "judged"
	outcomeRefused   = "refused"
	outcomeBroken    = "broken"    // the call ended without an answer
	outcomeAbandoned = "abandoned" // another attempt finished first, or the frame was cancelled
)

// These are the values of the "form" label on the metric assay_cluster_forwarded_bytes_total.
const (
	formWhole   = "whole"
	formReduced = "reduced"
)

// NewRouter returns a Router that shares frames between the local engine and the other nodes. The function `members`
// lists those nodes, and is normally cluster.Membership.Members. Call Close once no frame is in flight.
func NewRouter(
	local Engine,
	members func() []cluster.Member,
	to cluster.Transport,
	log *slog.Logger,
	reg prometheus.Registerer,
) *Router {
	f := promauto.With(reg)
	r := &Router{
		local:        local,
		members:      members,
		log:          log,
		peers:        map[string]*peerState{},
		rankings:     map[workloadKey]*ranking{},
		judged:       map[string]uint64{},
		dependencies: map[dependencyKey]*dependency{},
		dial:         func(m cluster.Member) (peer, error) { return dial(to, m) },
		frames: f.NewCounterVec(
			prometheus.CounterOpts{
				Name: "assay_cluster_forwarded_total",
				Help: "Frames sent to another node: judged, refused, broken (no answer) or abandoned (another node was first).",
			},
			[]string{"outcome"},
		),
		hedged: f.NewCounter(prometheus.CounterOpts{
			Name: "assay_cluster_silent_total",
			Help: "Forwarded frames that were also started elsewhere, because the other node stopped responding.",
		}),
		retried: f.NewCounter(prometheus.CounterOpts{
			Name: "assay_cluster_second_tries_total",
			Help: "Frames that were forwarded a second time, because the first try failed and this node was too slow.",
		}),
		sent: f.NewCounterVec(prometheus.CounterOpts{
			Name: "assay_cluster_forwarded_bytes_total",
			Help: "Bytes of the images that were sent to other nodes, by their form: whole or reduced.",
		}, []string{"form"}),
	}
	for _, outcome := range []string{outcomeJudged, outcomeRefused, outcomeBroken, outcomeAbandoned} {
		r.frames.WithLabelValues(outcome)
	}
	r.sent.WithLabelValues(formWhole)
	r.sent.WithLabelValues(formReduced)
	r.ctx, r.stop = context.WithCancel(context.Background())
	return r
}

// Close cancels the calls to other nodes and closes the connections. It is idempotent.
func (r *Router) Close(context.Context) error {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.stop()
	r.wg.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	var errs []error
	for id := range r.peers {
		errs = append(errs, r.removePeer(id))
	}
	return errors.Join(errs...)
}

// Inspect implements inspection.Inspector. It never returns a peer's error, because the local engine takes over when a
// peer fails.
func (r *Router) Inspect(ctx context.Context, job inspection.Job) (inspection.Judgement, error) {
	j, err := r.inspect(ctx, job)
	if err == nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.judged[j.Node]++
	}
	return j, err
}

// JudgedBy returns the number of frames that each node has judged so far, by node name.
func (r *Router) JudgedBy() map[string]uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.judged)
}

func (r *Router) inspect(ctx context.Context, job inspection.Job) (inspection.Judgement, error) {
	if mustStayLocal(job) {
		return r.local.Inspect(ctx, job)
	}
	local := r.local.Forecast(job)
	if !local.Known() {
		return r.local.Inspect(ctx, job)
	}
	o := &offer{job: job, local: local, reduction: r.reductionOf(job)}
	target := r.choose(ctx, o)
	if target != nil && target.isReduced {
		if j := r.reduce(ctx, o, target); j != nil {
			return *j, nil
		}
		if o.reduction.image == nil {
			target = r.choose(ctx, o)
		}
	}
	if target != nil {
		return r.forward(ctx, o, target)
	}
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.backlog.remove(job.Frame.Key.Line, local.Each)
	}()
	return r.local.Inspect(ctx, job)
}

// mustStayLocal reports whether a frame must be inspected on this node. That applies to:
//   - a frame without a recipe;
//   - a duplicate of an earlier image, because other nodes cannot tell that it is a duplicate;
//   - a frame that the camera has resent, because it may have crashed a node and could crash others.
func mustStayLocal(job inspection.Job) bool {
	return job.Recipe == nil || job.Repeated || job.Frame.Attempt > 1
}

// stateOf returns the router's state for member m, creating the state if needed. Whenever it adds a member, it also
// forgets the peers that have left the cluster. The caller must hold r.mu.
func (r *Router) stateOf(m *cluster.Member, all []cluster.Member) *peerState {
	p := r.peers[m.ID]
	if p == nil {
		for id := range r.peers {
			hasID := func(m cluster.Member) bool { return m.ID == id }
			if !slices.ContainsFunc(all, hasID) {
				_ = r.removePeer(id) // the peer has left, so an error does not matter
			}
		}
		p = &peerState{link: newLink(), quotes: map[workloadKey]*quote{}}
		r.peers[m.ID] = p
	}
	p.member = *m
	return p
}

// removePeer forgets a peer and closes its connection. Any frames in flight to that peer are then inspected locally.
// The caller must hold r.mu.
func (r *Router) removePeer(id string) error {
	p := r.peers[id]
	delete(r.peers, id)
	if p.conn == nil {
		return nil
	}
	return p.conn.Close()
}

// connect opens the connection to a node. mu must be held.
func (r *Router) connect(p *peerState) bool {
	conn, err := r.dial(p.member)
	if err != nil {
		r.log.Warn("a member of the cluster cannot be called: correct its address", "member", p.member.Name, "err", err)
		return false
	}
	p.conn = conn
	return true
}

// probe asks peer p how soon it could finish the job, without sending the image. It does not wait; the reply is stored
// in q when it arrives. If an earlier probe for q is still in flight, probe does nothing. The caller must hold r.mu.
func (r *Router) probe(k *ranking, p *peerState, q *quote, o *offer, now time.Time) {
	if r.closed || q.probes.inFlight {
		return
	}
	q.probes = probeLimit{last: now, inFlight: true}
	k.probes++
	conn := p.conn
	ready := p.member.Ready
	job := o.job
	reduction := o.reduction.forecast
	withImage := r.local.Forecast(job)
	job.Frame.Image.Data = nil
	withoutImage := r.local.Forecast(job)
	r.wg.Go(func() {
		ctx, cancel := context.WithTimeout(r.ctx, probeTimeout)
		defer cancel()
		start := time.Now()
		answer, err := r.judgeGuarded(ctx, conn, job, 0, true)
		roundTrip := time.Since(start) - answer.took
		r.mu.Lock()
		defer r.mu.Unlock()
		q.probes.inFlight = false
		k.probes--
		k.probeEnds.Notify()
		if err != nil {
			return
		}
		q.recordRefusal(answer.refusal, ready)
		p.link.observeRoundTrip(roundTrip)
		f := scaleForecast(answer.forecast, withImage, withoutImage)
		if reduction.Known() {
			f = q.withDecoding(answer.forecast, p, reduction.Takes)
		}
		if p.recordForecast(q, f, time.Now()) {
			k.invalidate()
		}
	})
}

// scaleForecast adjusts a peer's forecast f for the image at hand, which the peer has not seen. It scales f by the
// ratio of this node's own two forecasts. For example, if withImage is twice withoutImage, the times in f are doubled.
func scaleForecast(f, withImage, withoutImage inspection.Forecast) inspection.Forecast {
	if withImage.Known() && withoutImage.Known() && withoutImage.Each > 0 {
		f.Takes = time.Duration(float64(f.Takes) * float64(withImage.Takes) / float64(withoutImage.Takes))
		f.Each = time.Duration(float64(f.Each) * float64(withImage.Each) / float64(withoutImage.Each))
	}
	return f
}
