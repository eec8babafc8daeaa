package plan

import (
	"slices"
)

// These are the minimum speed-ups that justify a more complex setting. For example, 0.03 means 3 %.
const (
	// minGain is the gain in throughput needed to choose a larger batch.
	minGain        = 0.03
	minVariantGain = 0.10 // minVariantGain is the gain in throughput needed to choose another variant of the graph.
	minIdleGain    = 0.10 // minIdleGain is the reduction in latency needed to use several threads for one run.
)

// Choice contains the settings chosen for running a model.
type Choice struct {
	// Throughput is the configuration for a busy node, where each core runs its own batch on a single thread.
	Throughput Point `json:"throughput"`
	// Idle is a multi-threaded setting that lowers the latency of a single image on an otherwise idle node. It is nil
	// if the gain is below minIdleGain. It uses the same model variant as Throughput, so that verdicts do not depend on
	// load.
	Idle *Point `json:"idle,omitempty"`
	// Lanes lists the batch sizes that pay on an accelerator, each with its number of lanes in Callers.
	Lanes []Setting `json:"lanes,omitempty"`
}

// RunsLike reports whether a model that was opened for one choice would be opened in the same way for the other.
func (c Choice) RunsLike(other Choice) bool {
	return c.Throughput.Variant == other.Throughput.Variant && (c.Idle == nil) == (other.Idle == nil) &&
		slices.Equal(c.Lanes, other.Lanes)
}

// Choose selects the best settings from the measurements in s. It returns false if nothing was measured with all cores
// busy, or if that measurement is missing for the preferred variant.
func Choose(s Surface, space SearchSpace) (Choice, bool) {
	var c Choice
	c.Throughput, _ = s.bestBatch(space.Preferred, space.Cores)
	if c.Throughput.Runs == 0 && slices.Contains(space.Variants, space.Preferred) {
		return Choice{}, false
	}
	for _, v := range space.Variants {
		best, ok := s.bestBatch(v, space.Cores)
		if ok && (c.Throughput.Runs == 0 || IsClearlyFaster(best, c.Throughput)) {
			c.Throughput = best
		}
	}
	if c.Throughput.Runs == 0 {
		return Choice{}, false
	}
	one := Setting{
		Variant: c.Throughput.Variant,
		Threads: 1,
		Callers: 1,
		Batch:   slices.Min(space.Batches),
	}
	all := one
	all.Threads = space.Cores
	single, hasSingle := s.find(one)
	parallel, hasParallel := s.find(all)
	fastEnough := float64(parallel.Median) <= (1-minIdleGain)*float64(single.Median)
	if space.Cores > 1 && hasSingle && hasParallel && fastEnough {
		c.Idle = &parallel
	}
	return c, true
}

// bestBatch returns the measurement with the best batch size for a graph variant, among those made with one
// single-threaded caller per core. A larger batch adds latency, so it wins only if it improves throughput by minGain.
func (s Surface) bestBatch(variant string, cores int) (best Point, ok bool) {
	for _, p := range s {
		if p.Variant != variant || p.Threads != 1 || p.Callers != cores {
			continue
		}
		largerAndFaster := p.Batch > best.Batch && isFaster(p, best)
		smallerAndAsFast := p.Batch < best.Batch && !isFaster(best, p)
		if !ok || largerAndFaster || smallerAndAsFast {
			best, ok = p, true
		}
	}
	return best, ok
}

// isFaster reports whether a is faster than b by enough to matter.
func isFaster(a, b Point) bool { return a.Rate() >= (1+minGain)*b.Rate() }

// IsClearlyFaster reports whether a is faster than b by more than the noise of the measurement. Other programs can only
// slow a run down, so the median of a must beat even the fastest run of b.
func IsClearlyFaster(a, b Point) bool {
	b.Median = b.Fastest
	return a.Rate() >= (1+minVariantGain)*b.Rate()
}
