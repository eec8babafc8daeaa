package routing

import (
	"cmp"
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/assay-vision/assay/cluster"
	"github.com/assay-vision/assay/inspection"
)

const (
	// candidates is how many randomly drawn peers are compared for each frame (the "power of two choices"). If all
	// peers were compared, every node would pick the same peer and overload it.
	candidates = 2
	// maxDraws limits the draws for one frame. A peer that is unusable or too busy is replaced by a further draw.
	maxDraws = 6
	// clearlyFaster is the factor by which a peer must be faster than this node to be a further candidate.
	clearlyFaster = 2
	// minGain is how much time forwarding a frame must save, as a fraction of the local processing time. A smaller
	// saving is not worth the extra CPU time on both nodes.
	minGain = 1.0 / 8
)

// route describes the peer chosen for one frame, and how long that peer is expected to take.
type route struct {
	peer    *peerState
	quote   *quote
	ranking *ranking
	ready   cluster.ReadySet // ready is the set of recipes that the peer advertised when it was chosen.
	origin  inspection.Origin
	// cost is the estimated processing time that this frame adds to the peer's backlog.
	cost            time.Duration
	expectedLatency time.Duration
	expectedTime    time.Duration // expected time from sending to the answer
}

// choose decides where a frame is inspected. It returns the route to a peer, or nil to keep the frame local, and adds
// the frame to the chosen node's backlog.
//
// If this node is too slow for the frame and no peer is known to be in time, the frame waits for the probes in flight,
// for at most half of its remaining time. So even the first frame after the release of a recipe finds a peer's GPU.
func (r *Router) choose(ctx context.Context, job inspection.Job, local inspection.Forecast) *route {
	waitUntil := time.Now().Add(time.Until(job.Deadline) / 2)
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.compare(job, local) //nolint:contextcheck // its probes outlive the frame and end with the router
	for c.needsPeer() && c.ranking.probes > 0 && c.now.Before(waitUntil) && ctx.Err() == nil {
		probeEnded := c.ranking.probeEnds.Next()
		r.mu.Unlock()
		select {
		case <-probeEnded:
		case <-time.After(time.Until(waitUntil)):
		case <-ctx.Done():
		}
		r.mu.Lock()
		c = r.compare(job, local) //nolint:contextcheck // as above
	}
	if c.needsPeer() {
		c.best = cmp.Or(c.trial(), c.best) //nolint:contextcheck // as above
	}
	if c.best == nil {
		r.backlog.add(job.Frame.Key.Line, local.Each, c.now)
		return nil
	}
	if c.origin == inspection.OriginGuest {
		c.best.quote.forecast.GuestRoom--
	}
	c.best.peer.backlog.add(job.Frame.Key.Line, c.best.cost, c.now)
	c.best.peer.totalSent += c.best.cost
	return c.best
}

// choice is the comparison of this node with the candidates for one frame. Its methods need Router.mu.
type choice struct {
	router  *Router
	ranking *ranking
	members []cluster.Member
	job     inspection.Job
	local   inspection.Forecast
	now     time.Time
	left    time.Duration // time until the frame's deadline
	// origin is what a peer is told about the frame. It is inspection.OriginGuest if this node could be in time.
	origin inspection.Origin

	drawn    []int         // the candidates' positions in the ranking, sorted
	best     *route        // best is nil as long as this node is the best.
	bestTime time.Duration // bestTime is the expected time that the next candidate must beat.
}

// compare compares this node with a few peers. The caller must hold r.mu.
func (r *Router) compare(job inspection.Job, local inspection.Forecast) choice {
	c := choice{router: r, members: r.members(), job: job, local: local, now: time.Now(), left: math.MaxInt64}
	if !job.Deadline.IsZero() {
		c.left = job.Deadline.Sub(c.now)
	}
	k := r.rankingFor(job, local, c.members, c.now)
	c.ranking = k
	c.bestTime = r.backlog.finishTime(job.Frame.Key.Line, local, c.now)
	c.origin = inspection.OriginPeer
	if c.bestTime <= c.left {
		c.origin = inspection.OriginGuest
		c.bestTime -= time.Duration(minGain * float64(local.Takes))
	}

	// One candidate is a clearly faster peer. All nodes prefer the same few peers, so this is safe only if those peers
	// could finish a frame from every node at once within the budget.
	fast := k.within(min(local.Takes/clearlyFaster, c.left))
	if k.rate(fast)*c.left.Seconds() >= float64(len(c.members)) {
		c.drawCandidates(fast, 1)
	}
	// The other candidates come from all peers that are fast enough for the budget. If no peer is, try the fastest
	// peer, because its forecast may be too cautious.
	c.drawCandidates(min(max(k.within(c.left), 1), len(k.peers)), candidates)
	return c
}

// needsPeer reports whether this node would be too slow even if it were idle, and no candidate is in time either.
func (c *choice) needsPeer() bool { return c.local.Takes > c.left && c.bestTime > c.left }

// trial returns a route for a frame that would be late according to every forecast, or nil. A node measures its speed
// only by running frames, so the frame goes to a peer that has never run the model, or to one that was once fast enough.
func (c *choice) trial() *route {
	k := c.ranking
	if len(k.untimed) > 0 {
		return c.routeTo(k.untimed[rand.N(len(k.untimed))])
	}
	if position, ok := k.draw(k.within(c.left), nil); ok && c.best == nil {
		return c.routeTo(k.peers[position].member)
	}
	return nil
}

// drawCandidates draws from the n fastest peers until it has seen `wanted` peers that can be in time.
func (c *choice) drawCandidates(n, wanted int) {
	for wanted > 0 && len(c.drawn) < maxDraws {
		position, ok := c.ranking.draw(n, c.drawn)
		if !ok {
			return
		}
		c.drawn = append(c.drawn, position)
		slices.Sort(c.drawn)
		drawn := c.ranking.peers[position]
		if c.members[drawn.member].ID != drawn.id { // A node has restarted since the ranking was built.
			c.ranking.invalidate()
		}
		t := c.routeTo(drawn.member)
		if t == nil {
			continue
		}
		if t.expectedTime <= c.left {
			wanted--
		}
		if t.expectedTime < c.bestTime {
			c.best = t
			c.bestTime = t.expectedTime
		}
	}
}

// routeTo estimates when a member would finish the frame, and probes the member if its forecast is out of date. It
// returns nil if the member must not get the frame.
func (c *choice) routeTo(member int) *route {
	r := c.router
	p := r.stateOf(&c.members[member], c.members)
	q := p.quoteFor(workloadOf(c.job), r.local)
	if !p.accepts(c.job, q) || p.conn == nil && !r.connect(p) {
		return nil
	}
	unusable := p.suspended || p.hasOtherDevices(q)
	if (unusable || c.now.Sub(q.receivedAt) >= quoteTTL) && q.probes.due(c.now) {
		r.probe(c.ranking, p, q, c.job, c.now)
	}
	if unusable || q.declines(c.origin) {
		return nil
	}
	f := p.forecast(q, c.local, c.now)
	latency := q.expectedLatency(c.job, c.now)
	return &route{
		peer:            p,
		quote:           q,
		ranking:         c.ranking,
		ready:           p.member.Ready,
		origin:          c.origin,
		cost:            f.Each,
		expectedLatency: latency,
		expectedTime:    p.backlog.finishTime(c.job.Frame.Key.Line, f, c.now) + latency,
	}
}
