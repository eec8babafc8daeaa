package plan

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"
)

// LaneRunner opens and times the lanes of one graph on an accelerator. A lane runs batches of one size, and the lanes
// of one accelerator overlap their copies and launches.
type LaneRunner interface {
	// Add opens a further lane. An error that wraps ErrNoLane or ErrNoMemory leaves the other lanes usable. It is never
	// returned for the first lane.
	Add(ctx context.Context, size int) error
	// Keep closes all but n of the lanes of a size.
	Keep(size, n int)
	// Time keeps all lanes of a size busy for a moment, and returns the time of one run on each. If frames have used
	// the device meanwhile, it returns the times together with ErrBusy.
	Time(size int) ([]time.Duration, error)
}

// These errors say why LaneRunner.Add has not opened a lane.
var (
	ErrNoLane   = errors.New("the device cannot run such a lane")
	ErrNoMemory = errors.New("the model's share of the device's memory is used up")
)

const (
	maxLanes = 8
	// defaultLanes is the number of lanes for a size that could not be measured. Two lanes let a copy overlap with a
	// run.
	defaultLanes = 2
	// minLaneGain is the gain in throughput for which a further lane or batch size is worth its memory.
	minLaneGain = 0.10
	// maxMisses is how many batch sizes in a row may fail to pay before the larger ones are given up.
	maxMisses = 2
	// A setting is timed up to laneRounds times, but not again once that has taken laneRoundsDuration.
	laneRounds         = 12
	laneRoundsDuration = 100 * time.Millisecond
	// maxDisturbed is how many timings in a row frames may disturb before measuring is given up.
	maxDisturbed = 6
	// acceleratorFactor multiplies Config.Budget and Config.LongestRun, because an accelerator is fastest with large
	// batches.
	acceleratorFactor = 10
)

// LaneSpace lists what MeasureLanes may try.
type LaneSpace struct {
	Variant string
	Sizes   []int // Sizes lists the batch sizes in ascending order.
	// Vouched is how many of Sizes the manifest lists. These are opened even if nothing can be measured.
	Vouched int
}

// MeasureLanes opens lanes and batch sizes for as long as they raise the throughput, and leaves open those that pay.
// The plan is not cached; see KeepLanes. If frames keep the device busy, the plan is incomplete, and the sizes that
// were not measured get defaultLanes. After an error, the caller must close the lanes.
func (p *Planner) MeasureLanes(ctx context.Context, key Key, space LaneSpace, r LaneRunner) (Plan, error) {
	s := &laneSearch{runner: r, space: space, budget: acceleratorFactor * p.config.Budget}
	s.Plan = Plan{Key: key, Measured: time.Now().UTC(), Complete: true}
	misses := 0
	for i, size := range space.Sizes {
		if best := s.Choice.Throughput; i > 0 && (misses == maxMisses || s.isTooLong(best, size, p.config.LongestRun)) {
			break
		}
		kept, err := s.measureSize(ctx, size)
		if errors.Is(err, ErrBusy) {
			s.Complete = false
			return s.finish(), OpenUnmeasured(ctx, space.Sizes[i:max(i, space.Vouched)], r)
		}
		if err != nil && !isRefusal(err) {
			return Plan{}, err
		}
		s.Complete = s.Complete && !errors.Is(err, ErrNoMemory) // There may be more room at the next start.
		if kept.Runs > 0 && (i == 0 || pays(kept, s.Choice.Throughput)) {
			s.Choice.Throughput = kept
			s.Choice.Lanes = append(s.Choice.Lanes, kept.Setting)
			misses = 0
		} else {
			r.Keep(size, 0)
			misses++
		}
		if err != nil {
			break
		}
	}
	return s.finish(), nil
}

// KeepLanes caches a plan of MeasureLanes, and offers it to all model versions with the given structure.
func (p *Planner) KeepLanes(measured Plan, structure Key) {
	p.keep(measured)
	p.Share(measured, structure)
}

// OpenUnmeasured opens defaultLanes for each size, as far as the device allows.
func OpenUnmeasured(ctx context.Context, sizes []int, r LaneRunner) error {
	var lanes []Setting
	for _, size := range sizes {
		lanes = append(lanes, Setting{Batch: size, Callers: defaultLanes})
	}
	return OpenLanes(ctx, lanes, r)
}

// OpenLanes opens Callers lanes of the size Batch for each setting, as far as the device allows.
func OpenLanes(ctx context.Context, lanes []Setting, r LaneRunner) error {
	for _, s := range lanes {
		for range s.Callers {
			if err := r.Add(ctx, s.Batch); isRefusal(err) {
				return nil
			} else if err != nil {
				return err
			}
		}
		r.Keep(s.Batch, s.Callers)
	}
	return nil
}

// WithLanes returns the measurement of the chosen variant with a batch size and a number of lanes.
func (p Plan) WithLanes(size, lanes int) (Point, bool) {
	return p.Surface.find(Setting{Variant: p.Choice.Throughput.Variant, Threads: 1, Callers: lanes, Batch: size})
}

func isRefusal(err error) bool { return errors.Is(err, ErrNoLane) || errors.Is(err, ErrNoMemory) }

func pays(p, before Point) bool { return p.Rate() >= (1+minLaneGain)*before.Rate() }

// laneSearch is a plan that is being measured.
type laneSearch struct {
	Plan
	runner LaneRunner
	space  LaneSpace
	budget time.Duration // budget is the time that is left for timed runs.
}

func (s *laneSearch) finish() Plan {
	s.Took = time.Since(s.Measured)
	return s.Plan
}

// isTooLong reports whether a batch of the given size would probably keep a frame waiting for too long.
func (s *laneSearch) isTooLong(best Point, size int, longest time.Duration) bool {
	return float64(size)/best.Rate() > acceleratorFactor*longest.Seconds() || s.budget <= 0
}

// measureSize adds lanes of one size while they pay, and returns the measurement of those that it leaves open. An error
// for a further lane comes with that measurement too.
func (s *laneSearch) measureSize(ctx context.Context, size int) (kept Point, err error) {
	most := maxLanes
	if smaller := s.Choice.Throughput; smaller.Runs > 0 { // A larger batch leaves less of the device to other lanes.
		most = max(smaller.Callers, defaultLanes)
	}
	for lanes := 1; lanes <= most && (lanes == 1 || s.budget > 0); lanes++ {
		var p Point
		if err = s.runner.Add(ctx, size); err == nil {
			p, err = s.time(ctx, Setting{Variant: s.space.Variant, Threads: 1, Callers: lanes, Batch: size})
		}
		if len(s.Surface) == 0 && p.Runs > 0 { // Even disturbed runs tell whether the device is faster than the CPU.
			s.Choice.Throughput = p
		}
		if err != nil {
			break
		}
		s.Surface = append(s.Surface, p)
		if lanes > 1 && !pays(p, kept) {
			break
		}
		kept = p
	}
	if !errors.Is(err, ErrBusy) || !slices.Contains(s.space.Sizes[:s.space.Vouched], size) {
		s.runner.Keep(size, kept.Callers)
	}
	return kept, err
}

// time measures the open lanes of one size. With ErrBusy, the point describes the last disturbed runs.
func (s *laneSearch) time(ctx context.Context, setting Setting) (Point, error) {
	var times []time.Duration
	var spent time.Duration
	for rounds, disturbed := 0, 0; rounds < laneRounds && spent < laneRoundsDuration; {
		start := time.Now()
		round, err := s.runner.Time(setting.Batch)
		s.budget -= time.Since(start)
		switch disturbed++; {
		case err == nil && ctx.Err() == nil:
			times = append(times, round...)
			spent += time.Since(start)
			rounds++
			disturbed = 0
		case !errors.Is(err, ErrBusy) || ctx.Err() != nil:
			return Point{}, cmp.Or(ctx.Err(), err)
		case disturbed == maxDisturbed:
			return summarize(setting, round), err
		}
	}
	return summarize(setting, times), nil
}
