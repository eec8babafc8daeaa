package routing

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"sort"
	"time"

	"github.com/assay-vision/assay/cluster"
	"github.com/assay-vision/assay/inspection/syncutil"
)

const (
	// rankingTTL is how long the router uses a ranking before it reads the whole member list again.
	rankingTTL = 100 * time.Millisecond
	// speedTTL is the age from which a forecast is renewed even if no frame has the peer as a candidate.
	speedTTL = time.Second
)

// ranking lists the peers that accept one workload, sorted by their processing time. It lets the router draw a frame's
// candidates in O(log n) time. Router.mu guards it.
type ranking struct {
	peers []rankedPeer
	// untimed are the peers that have replied without a forecast, because they have never run the model.
	untimed []int
	members int       // length of the member list from which the ranking was built
	builtAt time.Time // builtAt is zero if the ranking must be rebuilt before its next use.

	probes    int // number of probes and link tests in flight for this workload
	probeEnds syncutil.Broadcast
}

// rankedPeer is one entry of a ranking. It has the best speed that the peer has shown on its present devices. A fast
// peer that is overloaded or throttled thus remains a candidate, and the router notices at once when it recovers.
type rankedPeer struct {
	member int // index in the member list
	id     string
	takes  time.Duration
	rate   float64 // throughput in frames a second
	// cumulative is the sum of the rates of this peer and of all peers before it.
	cumulative float64
}

// rankingFor returns the ranking for the job's recipe and model, and rebuilds it first if it is out of date. The caller
// must hold r.mu.
func (r *Router) rankingFor(o *offer, members []cluster.Member, now time.Time) *ranking {
	job := o.job
	k := r.rankings[workloadOf(job)]
	if k == nil {
		if len(r.rankings) >= maxQuotes {
			clear(r.rankings)
		}
		k = &ranking{}
		r.rankings[workloadOf(job)] = k
	}
	if k.members != len(members) || now.Sub(k.builtAt) >= rankingTTL {
		r.rebuild(k, o, members, now)
	}
	return k
}

// rebuild fills k from the member list. It probes each peer that has joined, restarted or changed its devices. Of all
// other peers, it probes only the one that was asked longest ago, so that a node's rate of probes does not depend on
// the size of the cluster. It also starts the link tests that are due. The caller must hold r.mu.
func (r *Router) rebuild(k *ranking, o *offer, members []cluster.Member, now time.Time) {
	job := o.job
	k.peers = k.peers[:0]
	k.untimed = k.untimed[:0]
	k.members = len(members)
	k.builtAt = now
	var stalest *peerState
	stalestAt := now.Add(-speedTTL)
	for i := range members {
		p := r.stateOf(&members[i], members)
		q := p.quoteFor(workloadOf(job), r.local)
		if !p.accepts(job, q) || p.conn == nil && !r.connect(p) {
			continue
		}
		switch {
		case !q.replied || p.hasOtherDevices(q):
			if q.probes.due(now) {
				r.probe(k, p, q, o, now)
			}
		case q.askedAt().Before(stalestAt):
			stalest = p
			stalestAt = q.askedAt()
		}
		r.testLink(k, p, job.Frame.Image.Data.Len(), now)
		if q.replied && !q.forecast.Known() {
			k.untimed = append(k.untimed, i)
		}
		speed := cmp.Or(q.best, o.local)
		rate := 1 / max(speed.Each, time.Microsecond).Seconds()
		k.peers = append(k.peers, rankedPeer{member: i, id: p.member.ID, takes: speed.Takes, rate: rate})
	}
	if stalest != nil {
		r.probe(k, stalest, stalest.quotes[workloadOf(job)], o, now)
	}
	slices.SortFunc(k.peers, func(a, b rankedPeer) int { return cmp.Compare(a.takes, b.takes) })
	sum := 0.0
	for i := range k.peers {
		sum += k.peers[i].rate
		k.peers[i].cumulative = sum
	}
}

// invalidate makes the next frame rebuild the ranking.
func (k *ranking) invalidate() { k.builtAt = time.Time{} }

// within returns the number of peers whose processing time is at most limit. They are the first peers of the ranking.
func (k *ranking) within(limit time.Duration) int {
	return sort.Search(len(k.peers), func(i int) bool { return k.peers[i].takes > limit })
}

// rate returns the combined throughput of the first n peers, in frames a second.
func (k *ranking) rate(n int) float64 {
	if n == 0 {
		return 0
	}
	return k.peers[n-1].cumulative
}

// draw picks one of the first n peers at random, in proportion to their throughput, and returns its position. It leaves
// out the positions in `drawn`, which must be sorted. It returns false if no peer is left.
func (k *ranking) draw(n int, drawn []int) (int, bool) {
	drawn = drawn[:sort.SearchInts(drawn, n)]
	if len(drawn) == n {
		return 0, false
	}
	total := k.rate(n)
	for _, i := range drawn {
		total -= k.peers[i].rate
	}
	// Each peer owns an interval of the cumulative rate. Move the random point past the intervals of the drawn peers.
	point := rand.Float64() * total
	for _, i := range drawn {
		if point >= k.rate(i) {
			point += k.peers[i].rate
		}
	}
	return sort.Search(n-1, func(i int) bool { return k.peers[i].cumulative > point }), true
}
