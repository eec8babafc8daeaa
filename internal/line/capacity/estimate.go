package capacity

import (
	"math"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
)

const (
	// lateShare is the fraction of frames that may be late at the reported maximum rate.
	lateShare = 0.01
	// headroom is a safety factor by which the computed maximum rate is multiplied. It allows for camera drivers, other
	// programs and estimation error. The benchmark named "stated-capacity" checks this value.
	headroom = 0.55
	// variability tells the queueing model how irregular the load is. It is ca² + cs², where ca is the coefficient of
	// variation of the time between parts, and cs is that of the processing time.
	variability = 0.25
	// These constants estimate the CPU time to receive, check and store a frame, which is spent outside the inference
	// engine. See ADR 0009.
	overheadPerFrame = 2 * time.Millisecond
	overheadPerByte  = time.Nanosecond
	// pause is the longest time without a frame before a station is considered stopped. It is also the window over
	// which the frame rate is averaged.
	pause = time.Minute
)

// usage summarises one station's recent frames, without regard to other stations. Times are in seconds.
type usage struct {
	Station
	// frameRate is how many frames per second the station sent to this node when it was last running.
	frameRate float64
	stopped   bool
	views     float64 // views is the average number of frames per part.
	// cost is the node's time per frame at full load, in seconds, or 0 if unknown. For example, 0.01 means that the
	// node can handle 100 such frames per second.
	cost float64
	// overhead is the portion of `cost` spent receiving and storing the frame. This work cannot be offloaded to another
	// node.
	overhead float64
	takes    float64 // takes is the 95th percentile of the time to answer a frame, excluding time in the queue.
	// creditShare is the fraction of the busiest camera's credits that is in use for each frame that the station has in
	// flight. For example, it is 1/16 for two equally busy cameras with 8 credits each.
	creditShare float64
	// slack is how long a frame can wait in the queue and still meet its deadline. It is the 5th percentile over the
	// recent frames.
	slack float64
	// speed is the total throughput of all usable nodes, and busy is how much of it is in use. Both are multiples of
	// this node's throughput, so three identical nodes have a speed of 3.
	speed, busy   float64
	peers         []string // peers names the usable nodes other than this node.
	limitingLinks []inspection.NetworkLink
	batched       bool // batched is true if most frames ran on an accelerator, such as a GPU.
}

// demand returns the fraction of this node's capacity that the station's frames need.
func (u *usage) demand() float64 {
	if u.stopped {
		return 0
	}
	return u.frameRate * u.cost
}

// usageOf summarises a station's recent frames. There must be at least one frame. The argument `silence` is the time
// since the latest frame.
func usageOf(s Station, frames []frame, silence time.Duration, cores int) usage {
	slices.SortFunc(frames, func(a, b frame) int { return a.received.Compare(b.received) })
	u := usage{Station: s}
	u.frameRate, u.stopped = rateOf(frames, silence)
	n := float64(len(frames))
	var budgets, took, takes, slack []time.Duration
	var forecasts, batched int
	views := map[string]bool{}
	for _, f := range frames {
		views[f.view] = true
		budgets = append(budgets, f.budget)
		u.views += float64(f.views) / n
		u.overhead += (overheadPerFrame + time.Duration(f.bytes)*overheadPerByte).Seconds() / float64(cores) / n
		u.busy += f.Busy / n
		if f.Each > 0 {
			u.cost += f.Each.Seconds()
			forecasts++
		}
		if f.late {
			u.LateFrames++
			took = append(took, f.budget)
			continue
		}
		took = append(took, f.took)
		takes = append(takes, f.took-f.queued)
		slack = append(slack, f.budget-f.took+f.queued)
		if f.batched {
			batched++
		}
	}
	if forecasts > 0 {
		u.cost = u.cost/float64(forecasts) + u.overhead
	}
	// Take the node count and speed from the newest frame, so that nodes that have left the cluster are not counted.
	latest := frames[len(frames)-1]
	u.Nodes = latest.Nodes
	u.speed = latest.Speed
	u.peers = latest.Peers
	u.limitingLinks = latest.LimitingLinks
	u.creditShare = creditShareOf(frames)
	u.Frames = len(frames)
	u.BudgetUsed = budgetUsed(took, budgets)
	u.Budget = quantile(budgets, 0.5)
	u.takes = quantile(takes, 0.95).Seconds()
	u.slack = quantile(slack, 0.05).Seconds()
	u.batched = 2*batched > len(takes)
	// A part has one frame per view, so divide the frame rate by the number of views. Count only views that this node
	// has seen, because the other cameras may send their frames to other nodes.
	u.PartsPerMinute = 60 * u.frameRate / min(u.views, float64(len(views)))
	return u
}

// creditShareOf computes usage.creditShare. It returns 0 if the credits are unlimited.
func creditShareOf(frames []frame) (share float64) {
	byCamera := map[string]float64{}
	for _, f := range frames {
		if f.Credits > 0 {
			byCamera[f.camera] += 1 / float64(f.Credits*len(frames))
			share = max(share, byCamera[f.camera])
		}
	}
	return share
}

func quantile(times []time.Duration, q float64) time.Duration {
	return stats.Quantile(slices.Sorted(slices.Values(times)), q)
}

// budgetUsed returns the 99th percentile of took[i]/budgets[i]. It drops the highest ratio even from a small sample,
// because a station's first frame is often unusually slow.
func budgetUsed(took, budgets []time.Duration) float64 {
	shares := make([]float64, len(took))
	for i := range took {
		shares[i] = float64(took[i]) / float64(budgets[i])
	}
	slices.Sort(shares)
	slowest := max(1, int(lateShare*float64(len(shares))))
	return shares[max(0, len(shares)-1-slowest)]
}

// rateOf returns a station's frames per second during its most recent minute of activity. It also reports whether the
// station has stopped since then.
func rateOf(frames []frame, silence time.Duration) (rate float64, stopped bool) {
	const (
		// shortestSpan is the minimum averaging time. It keeps a short burst of frames from looking like a high rate.
		shortestSpan = time.Second
		shortestStop = 10 * time.Second
	)
	latest := frames[len(frames)-1].received
	first := slices.IndexFunc(frames, func(f frame) bool { return latest.Sub(f.received) <= pause })
	frames = frames[first:]
	var longestGap time.Duration
	for i := 1; i < len(frames); i++ {
		longestGap = max(longestGap, frames[i].received.Sub(frames[i-1].received))
	}
	stopped = silence > min(pause, max(shortestStop, 2*longestGap))
	// Exclude one part's frames, because n parts span only n-1 intervals.
	counted := len(frames) - frames[0].views
	span := latest.Sub(frames[0].received)
	if len(frames) < window {
		span = max(span, shortestSpan)
	}
	return float64(max(counted, 0)) / max(span, time.Millisecond).Seconds(), stopped
}

// estimate computes the station's state and maximum rate. The argument `others` is the load from all other stations, as
// a multiple of this node's capacity. Of that load, `otherLines` lists the part of each other line.
func (u *usage) estimate(others float64, otherLines []float64) Station {
	s := u.Station
	if s.Frames < MinFrames || u.cost == 0 && !s.isLate() {
		return s
	}
	s.State = Late
	// No rate can be estimated if every frame was late or the cost per frame is unknown.
	if u.takes <= 0 || u.cost == 0 {
		return s
	}
	partCost := u.cost * u.views
	usable := headroom * u.speed * u.utilisationLimit(min(others/u.speed, 1))
	if u.slack >= u.takes { // A line gets its share only if its frames can wait for one run of another line.
		others -= beyondShares(otherLines, usable)
	}
	own := s.PartsPerMinute / 60
	// receivable is the number of parts per second that this node can receive and store. The credits limit it too: by
	// Little's law, a camera with 8 credits whose frames take 100 ms can send at most 80 frames a second.
	receivable := headroom / (max(u.overhead, u.takes*u.creditShare) * u.views)
	s.MaxPartsPerMinute = 60 * max(0, min((usable-others)/partCost, receivable))
	s.Load = max((others+own*partCost)/usable, own/receivable)
	switch {
	case s.isLate() && s.Load < nearLimit:
		// Frames are late even at low load, which queueing cannot explain. Report the maximum rate as unknown (0).
		s.MaxPartsPerMinute = 0
	case s.isLate():
		s.MaxPartsPerMinute = min(s.MaxPartsPerMinute, s.PartsPerMinute*(1-float64(s.LateFrames)/float64(s.Frames)))
	case s.Load >= nearLimit || s.BudgetUsed >= nearBudget:
		s.State = NearLimit
	default:
		s.State = OK
	}
	return s
}

// beyondShares returns by how much the lines' loads together exceed their shares of the capacity, if one further line
// takes all that it can get. For example, loads of 0.1 and 2 exceed their shares of a capacity of 1 by 1.55, because
// the second line and the further line get 0.45 each.
func beyondShares(loads []float64, capacity float64) (excess float64) {
	for i, load := range slices.Sorted(slices.Values(loads)) {
		granted := min(load, capacity/float64(len(loads)-i+1))
		capacity -= granted
		excess += load - granted
	}
	return excess
}

// needsPeers reports whether this node alone would be too slow for the station's budget or for the present load. The
// argument `demand` is the load from all of this node's stations, as a multiple of this node's capacity.
func (u *usage) needsPeers(demand float64) bool {
	alone := *u
	alone.speed = 1
	return len(u.peers) == u.Nodes || demand > headroom*alone.utilisationLimit(min(demand-u.demand(), 1))
}

// utilisationLimit returns the highest utilisation of the nodes (0 to 1) at which no more than lateShare of the frames
// are late. `others` is the utilisation due to other stations, whose frames are assumed to arrive at random.
//
// It solves Kingman's heavy-traffic approximation P(wait > t) = exp(-2 (1-ρ) t / (ρ s v)) for the utilisation ρ. Here s
// is the service time of a part, and v is the variability. See J. F. C. Kingman, "On queues in heavy traffic", 1962.
func (u *usage) utilisationLimit(others float64) float64 {
	service := u.cost * u.views / u.speed
	limit := u.slack / (u.slack - math.Log(lateShare)*service*(variability+others)/2)
	if u.batched {
		// On an accelerator, a frame may wait for one whole batch and then run in the next. Lower the limit so that
		// both batches fit in the frame's time budget; u.cost alone assumes that batches are always full.
		limit = min(limit, 1-2*u.takes/(u.takes+u.slack))
	}
	// The limit is never lower than the utilisation from processing one frame at a time, because at that rate nothing
	// queues.
	oneAtATime := min(u.cost/u.speed/u.takes, 1)
	return max(limit, oneAtATime)
}
