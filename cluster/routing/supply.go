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
}

// Supply estimates the cluster's capacity for frames like the one in job. The arguments `local` and `load` describe
// this node. Supply never waits for another node. It probes the peers whose speed is unknown, and counts each of them
// once its forecast has arrived.
func (r *Router) Supply(job inspection.Job, local inspection.Forecast, load inspection.Load) (s Supply) {
	add := func(f inspection.Forecast, load inspection.Load) {
		relative := float64(local.Each) / float64(f.Each)
		s.Nodes++
		s.Speed += relative
		// By Little's law, a node is fully used with Takes/Each frames in flight. That holds for a GPU's batches too.
		s.Busy += relative * min(1, float64(load.InFlight)*float64(f.Each)/float64(f.Takes))
	}
	budget := job.Deadline.Sub(job.Received)
	members := r.members()
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, ranked := range r.rankingFor(job, local, members, now).peers {
		p := r.stateOf(&members[ranked.member], members)
		q := p.quoteFor(workloadOf(job), r.local)
		if !p.accepts(job, q) || p.suspended || p.hasOtherDevices(q) || q.forecast.Each <= 0 {
			continue
		}
		if q.forecast.Takes+q.expectedLatency(job, now) <= budget {
			add(q.forecast, p.member.Load)
			s.Peers = append(s.Peers, p.member.Name)
		}
	}
	if local.Each > 0 && (local.Takes <= budget || s.Nodes == 0) {
		add(local, load)
	}
	return s
}
