package routing

import (
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Supply is the cluster's capacity for one kind of frame.
type Supply struct {
	// Nodes is the number of nodes that are fast enough for the frame's budget. If no node is, this node alone counts.
	Nodes int
	// Speed is the combined throughput of those nodes, and Busy is how much of it is in use. Both are multiples of
	// this node's throughput.
	Speed, Busy float64
	// Peers names the other nodes among them, the fastest first. If there are as many names as Nodes, this node is too
	// slow for the budget.
	Peers []string
	// LimitingLinks lists the links behind which a peer could judge more frames in time than the link delivers.
	LimitingLinks []inspection.NetworkLink
}

// Supply estimates the cluster's capacity for frames like the one in job. The arguments `local` and `load` describe
// this node. Supply never waits for another node. It probes the peers whose speed is unknown, and counts each of them
// once its forecast has arrived.
//
// A peer counts only as far as its link delivers frames. All peers together count only as far as the fastest of their
// links does, because that is all that this node's own cable is known to carry. Reducing frames takes this node's time.
func (r *Router) Supply(job inspection.Job, local inspection.Forecast, load inspection.Load) (s Supply) {
	o := &offer{job: job, local: local, reduction: r.reductionOf(job)}
	budget := job.Deadline.Sub(job.Received)
	members := r.members()
	now := time.Now()
	speedOf := func(each time.Duration) float64 { return float64(local.Each) / float64(max(each, 1)) }
	var cable, reducing float64 // These are the speed of the fastest link, and that of the peers that get reduced images.
	var fastestLink inspection.NetworkLink
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, ranked := range r.rankingFor(o, members, now).peers {
		p := r.stateOf(&members[ranked.member], members)
		q := p.quoteFor(workloadOf(job), r.local)
		if !p.accepts(job, q) || p.suspended || p.hasOtherDevices(q) || q.forecast.Each <= 0 {
			continue
		}
		path := o.pathTo(p, q, now)
		link := inspection.NetworkLink{Node: p.member.Name, MegabitsPerSecond: p.link.megabitsPerSecond()}
		if path.isLimitedByLink(budget) {
			s.LimitingLinks = append(s.LimitingLinks, link)
		}
		if path.latency() > budget {
			continue
		}
		speed := speedOf(max(path.peer.Each, path.transfer))
		s.Nodes++
		s.Peers = append(s.Peers, p.member.Name)
		s.Speed += speed
		s.Busy += speed * utilisation(path.peer, p.member.Load)
		if path.reduce > 0 {
			reducing += speed
		}
		if speedOf(path.transfer) > cable {
			cable = speedOf(path.transfer)
			fastestLink = link
		}
	}
	if s.Speed > cable && len(s.LimitingLinks) == 0 {
		s.LimitingLinks = append(s.LimitingLinks, fastestLink)
	}
	// ownShare is the fraction of this node's time that reducing takes while the peers are fully used.
	ownShare := reducing / speedOf(o.reduction.forecast.Each)
	if limit := max(s.Speed/cable, ownShare); len(s.Peers) > 0 && limit > 1 {
		s.Speed /= limit
		s.Busy /= limit
		ownShare /= limit
	}
	if local.Each > 0 && (local.Takes <= budget || s.Nodes == 0) {
		s.Nodes++
		s.Speed += 1 - ownShare
		s.Busy += (1 - ownShare) * utilisation(local, load)
	}
	return s
}

// utilisation returns how much of a node is in use, from 0 to 1. By Little's law, a node is fully used with Takes/Each
// frames in flight. That holds for a GPU's batches too.
func utilisation(f inspection.Forecast, load inspection.Load) float64 {
	return min(1, float64(load.InFlight)*float64(f.Each)/float64(f.Takes))
}

// path has the times of a frame on its way through one peer, if nothing has to wait.
type path struct {
	reduce    time.Duration // reduce is 0 if the frame travels whole.
	roundTrip time.Duration
	transfer  time.Duration
	peer      inspection.Forecast
}

func (p path) latency() time.Duration { return p.reduce + p.roundTrip + p.transfer + p.peer.Takes }

// isLimitedByLink reports whether the peer could judge more frames within the budget if its link were faster.
func (p path) isLimitedByLink(budget time.Duration) bool {
	return p.latency()-p.transfer <= budget && (p.latency() > budget || p.transfer > p.peer.Each)
}

// pathTo returns the path of the frame through a peer, in the form that is judged sooner.
func (o *offer) pathTo(p *peerState, q *quote, now time.Time) path {
	whole := path{
		roundTrip: p.link.roundTrip,
		transfer:  p.link.timeFor(float64(o.job.Frame.Image.Data.Len())),
		peer:      q.forecast,
	}
	reduced := path{
		reduce:    o.reduction.forecast.Takes,
		roundTrip: p.link.roundTrip,
		transfer:  p.link.timeFor(float64(o.reduction.bytes)),
		peer:      q.withoutDecoding(q.forecast, p),
	}
	if o.reduction.bytes > 0 && !now.Before(q.wholeUntil) && reduced.latency()+minReductionGain <= whole.latency() {
		return reduced
	}
	return whole
}
