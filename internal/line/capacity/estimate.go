package capacity

import (
	"math"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection/stats"
)

const (
	// lateShare is the share of frames that may be late at the stated rate.
	lateShare = 0.01
	// headroom is the share of the computed rate that is stated. The rest is for cameras' drivers, other programs and
	// the error of the estimate. The benchmark stated-capacity checks it.
	headroom = 0.55
	// variability is the sum of the squared coefficients of variation of a conveyor's gaps and of the run times.
	variability = 0.25
	// A frame costs this much CPU time outside the engine, to receive, check and record it. See ADR 0121.
	overheadPerFrame = 2 * time.Millisecond
	overheadPerByte  = time.Nanosecond
	// pause is the time without a frame after which a station counts as stopped. The rate is averaged over as long.
	pause = time.Minute
)

// usage is what a station's frames say by themselves. Times are in seconds.
type usage struct {
	Station
	frameRate   float64 // frames/s at this node, when it last ran
	stopped     bool
	views       float64 // frames of a part
	cost        float64 // for how long a frame occupies this whole node; 0: not known
	overhead    float64 // the part of cost that no other node can take over
	takes       float64 // the 95th percentile of the answer time without queueing
	slack       float64 // how long a frame may queue: the 5th percentile of the budget less that time
	speed, busy float64 // as in Supply
	batched     bool    // most frames ran on an accelerator
}

// demand is the share of this node that the station's frames need.
func (u *usage) demand() float64 {
	if u.stopped {
		return 0
	}
	return u.frameRate * u.cost
}

// usageOf summarises at least one frame. silence is the time since the latest.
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
	latest := frames[len(frames)-1] // a node that has left must not count on
	u.Nodes = latest.Nodes
	u.speed = latest.Speed
	u.Frames = len(frames)
	u.BudgetUsed = budgetUsed(took, budgets)
	u.Budget = quantile(budgets, 0.5)
	u.takes = quantile(takes, 0.95).Seconds()
	u.slack = quantile(slack, 0.05).Seconds()
	u.batched = 2*batched > len(takes)
	// The cameras of a part's other views may be connected to other nodes.
	u.PartsPerMinute = 60 * u.frameRate / min(u.views, float64(len(views)))
	return u
}

func quantile(times []time.Duration, q float64) time.Duration {
	return stats.Quantile(slices.Sorted(slices.Values(times)), q)
}

// budgetUsed returns the share of its budget within which 99 % of the frames were answered. Of fewer than 100 frames it
// still leaves out the slowest, which is often the first.
func budgetUsed(took, budgets []time.Duration) float64 {
	shares := make([]float64, len(took))
	for i := range took {
		shares[i] = float64(took[i]) / float64(budgets[i])
	}
	slices.Sort(shares)
	slowest := max(1, int(lateShare*float64(len(shares))))
	return shares[max(0, len(shares)-1-slowest)]
}

// rateOf returns the frames/s of the last minute in which the station ran, and whether it has stopped since.
func rateOf(frames []frame, silence time.Duration) (rate float64, stopped bool) {
	const (
		shortestSpan = time.Second // a few frames that come together are no rate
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
	// The span runs from the first part to the last, so it does not include the frames of one of them.
	counted := len(frames) - frames[0].views
	span := latest.Sub(frames[0].received)
	if len(frames) < window {
		span = max(span, shortestSpan)
	}
	return float64(max(counted, 0)) / max(span, time.Millisecond).Seconds(), stopped
}

// estimate completes the station's figures. others is what all other stations need, in units of this node.
func (u *usage) estimate(others float64) Station {
	s := u.Station
	if s.Frames < MinFrames || u.cost == 0 && !s.isLate() {
		return s
	}
	s.State = Late
	if u.takes <= 0 || u.cost == 0 { // no frame was in time
		return s
	}
	partCost := u.cost * u.views
	usable := headroom * u.speed * u.utilisationLimit(min(others/u.speed, 1))
	own := s.PartsPerMinute / 60
	receivable := headroom / (u.overhead * u.views) // parts/s that this node can receive and record
	s.MaxPartsPerMinute = 60 * max(0, min((usable-others)/partCost, receivable))
	s.Load = max((others+own*partCost)/usable, own/receivable)
	switch {
	case s.isLate() && s.Load < nearLimit:
		// The load does not explain why frames are late, so the formula does not hold here.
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

// utilisationLimit returns how busy the nodes may be, 0 to 1, until more than lateShare of the frames queue for longer
// than their slack. others is the utilisation by other stations, whose frames come at random for this one.
//
// It solves Kingman's heavy-traffic approximation P(wait > t) = exp(-2 (1-ρ) t / (ρ s v)) for the utilisation ρ, where
// s is the service time of a part and v the variability. See J. F. C. Kingman, "On queues in heavy traffic", 1962.
func (u *usage) utilisationLimit(others float64) float64 {
	service := u.cost * u.views / u.speed
	limit := u.slack / (u.slack - math.Log(lateShare)*service*(variability+others)/2)
	if u.batched {
		// The cost is that of full batches. A frame waits for one batch and runs in the next, so two must fit.
		limit = min(limit, 1-2*u.takes/(u.takes+u.slack))
	}
	// Whatever the slack, nothing queues if each frame is answered before the next one comes.
	oneAtATime := min(u.cost/u.speed/u.takes, 1)
	return max(limit, oneAtATime)
}
