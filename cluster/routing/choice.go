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

// offer is a frame that needs a node to judge it.
type offer struct {
	job       inspection.Job
	local     inspection.Forecast // local is this node's forecast for the frame.
	reduction reduction
	// failed is the peer that has declined the frame or fallen silent. It is nil on the frame's first try.
	failed *peerState
}

// route describes the peer chosen for one frame, and how long that peer is expected to take.
type route struct {
	peer    *peerState
	quote   *quote
	ranking *ranking
	ready   cluster.ReadySet // ready is the set of recipes that the peer advertised when it was chosen.
	line    string           // line names the frame's production line.
	origin  inspection.Origin
	// isReduced is true if the frame travels as a reduced image. This node first needs reduceTime to make that image.
	isReduced  bool
	reduceTime time.Duration
	bytes      int      // bytes is the size of the image that travels.
	transfer   transfer // transfer is set by beginTransfer.
	// cost is the estimated processing time that this frame adds to the peer's backlog.
	cost            time.Duration
	expectedLatency time.Duration
	expectedTime    time.Duration // expected time from now to the answer
}

// estimate computes the route's times for an image of the given size, from the peer's forecast for that image.
func (t *route) estimate(f inspection.Forecast, bytes int, now time.Time) {
	t.bytes = bytes
	t.cost = f.Each
	t.expectedLatency = t.peer.link.latency(bytes, now)
	t.expectedTime = t.reduceTime + t.expectedLatency + t.peer.backlog.finishTime(t.line, f, now)
}

// beginTransfer adds the image to the bytes that are on their way to the peer. The caller must hold Router.mu.
func (t *route) beginTransfer(bytes int, now time.Time) {
	latency := t.peer.link.latency(bytes, now)
	t.expectedTime += latency - t.expectedLatency
	t.expectedLatency = latency
	t.transfer = t.peer.link.begin(bytes, now)
}

// choose decides where a frame is inspected. It returns the route to a peer, or nil to keep the frame local, and adds
// the frame to the chosen node's backlog.
//
// If this node is too slow for the frame and no peer is known to be in time, the frame waits for the probes in flight,
// for at most half of its remaining time. So even the first frame after the release of a recipe finds a peer's GPU.
func (r *Router) choose(ctx context.Context, o *offer) *route {
	waitUntil := time.Now().Add(time.Until(o.job.Deadline) / 2)
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.compare(o) //nolint:contextcheck // its probes outlive the frame and end with the router
	r.noteDependency(o, c.now)
	for c.needsPeer() && c.ranking.probes > 0 && c.now.Before(waitUntil) && ctx.Err() == nil {
		probeEnded := c.ranking.probeEnds.Next()
		r.mu.Unlock()
		select {
		case <-probeEnded:
		case <-time.After(time.Until(waitUntil)):
		case <-ctx.Done():
		}
		r.mu.Lock()
		c = r.compare(o) //nolint:contextcheck // as above
	}
	if c.needsPeer() {
		c.best = cmp.Or(c.trial(), c.best) //nolint:contextcheck // as above
	}
	if c.best == nil {
		r.backlog.add(o.job.Frame.Key.Line, o.local.Each, c.now)
		return nil
	}
	return c.book()
}

// chooseAgain returns the route for a frame's second try, or nil if this node should judge the frame. A peer gets the
// frame only if it can be in time and this node cannot.
func (r *Router) chooseAgain(o *offer) *route {
	o.local = r.local.Forecast(o.job)
	if o.job.Deadline.IsZero() || o.local.Done() <= time.Until(o.job.Deadline) {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.compare(o); c.best != nil && c.bestTime <= c.left {
		return c.book()
	}
	return nil
}

// book adds the frame to the backlogs along the best route, and returns that route.
func (c *choice) book() *route {
	t := c.best
	if c.origin == inspection.OriginGuest {
		t.quote.forecast.GuestRoom--
	}
	t.peer.backlog.add(t.line, t.cost, c.now)
	t.peer.totalSent += t.cost
	if c.awaitsReduction(t) {
		if len(c.router.reducing.pending) == 0 {
			c.router.reducingSince = c.now
		}
		c.router.reducing.add(t.line, c.reduction.forecast.Each, c.now)
	} else {
		t.beginTransfer(t.bytes, c.now)
	}
	return t
}

// awaitsReduction reports whether the reduced image for route t has yet to be made.
func (o *offer) awaitsReduction(t *route) bool { return t.isReduced && o.reduction.image == nil }

// choice is the comparison of this node with the candidates for one frame. Its methods need Router.mu.
type choice struct {
	*offer
	router  *Router
	ranking *ranking
	members []cluster.Member
	now     time.Time
	left    time.Duration // time until the frame's deadline
	// origin is what a peer is told about the frame. It is inspection.OriginGuest if this node could be in time.
	origin inspection.Origin

	drawn    []int         // the candidates' positions in the ranking, sorted
	best     *route        // best is nil as long as this node is the best.
	bestTime time.Duration // bestTime is the expected time that the next candidate must beat.
}

// compare compares this node with a few peers. The caller must hold r.mu.
func (r *Router) compare(o *offer) choice {
	job, local := o.job, o.local
	c := choice{offer: o, router: r, members: r.members(), now: time.Now(), left: math.MaxInt64}
	if !job.Deadline.IsZero() {
		c.left = job.Deadline.Sub(c.now)
	}
	k := r.rankingFor(o, c.members, c.now)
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
	if p == c.failed || !p.accepts(c.job, q) || p.conn == nil && !r.connect(p) {
		return nil
	}
	unusable := p.suspended || p.hasOtherDevices(q)
	if (unusable || c.now.Sub(q.receivedAt) >= quoteTTL) && q.probes.due(c.now) {
		r.probe(c.ranking, p, q, c.offer, c.now)
	}
	if unusable || q.declines(c.origin) {
		return nil
	}
	f := p.forecast(q, c.local, c.now)
	whole := &route{
		peer:    p,
		quote:   q,
		ranking: c.ranking,
		ready:   p.member.Ready,
		line:    c.job.Frame.Key.Line,
		origin:  c.origin,
	}
	whole.estimate(f, c.job.Frame.Image.Data.Len(), c.now)
	whole, reduced := c.shedOverload(whole, c.reducedRoute(*whole, f))
	if whole != nil && c.isBlockedByLink(whole) {
		whole = nil
	}
	if reduced == nil || c.reduction.isTooLate || c.isBlockedByLink(reduced) {
		return whole
	}
	if whole == nil || reduced.expectedTime+minReductionGain <= whole.expectedTime {
		return reduced
	}
	return whole
}

// isBlockedByLink reports whether the link is in doubt, or would make the frame late although the peer is fast enough.
// Such a frame must not travel even if it is late everywhere, because its bytes would make the next frames late too.
func (c *choice) isBlockedByLink(t *route) bool {
	if t.peer.link.doubted && t.bytes >= largeTransfer {
		return true
	}
	takes := t.quote.best.Takes
	if t.isReduced {
		takes = t.quote.withoutDecoding(t.quote.best, t.peer).Takes
	}
	if takes > c.left {
		takes = 0
	}
	return t.expectedLatency > 2*minLatency && t.expectedLatency+takes > c.left
}
