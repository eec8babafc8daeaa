package schedule

import (
	"cmp"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection/stats"
)

const (
	// ewmaWeight is the weight of one run in the exponentially weighted moving averages (EWMA).
	ewmaWeight = 1.0 / 16
	// Measured run times are capped at outlierFactor times the expected time, so that one stall barely affects the
	// estimate.
	outlierFactor = 4.0
	// Percentiles are computed over the last ratioWindow runs. The 99th percentile needs at least minRatios runs.
	ratioWindow = 256
	minRatios   = 64
	// medianWindow is the number of recent runs from which the median run time is computed. It is small, so that the
	// median recovers from a few slow runs sooner than the mean does.
	medianWindow = 9
	// An estimate is trusted for a limited time after its last measurement. That time is trustPeriodFactor times the
	// estimated duration, but at least minTrustPeriod.
	minTrustPeriod    = 250 * time.Millisecond
	trustPeriodFactor = 4
	// longTrustPeriod caps the trust period, although never below twice the estimated duration.
	//
	// The cap speeds up recovery from a few slow runs. If they raise the estimate to 300 ms, all frames may be rejected
	// as too late, but the estimate expires within a second.
	longTrustPeriod = 600 * time.Millisecond
)

// freshness tracks whether a time estimate is recent enough to justify rejecting samples as too late.
//
// Estimates must expire, because a far too high estimate would reject every sample and never be corrected. After
// expiry, the next sample is admitted as a probe, as in a half-open circuit breaker. If the probe is faster than
// estimated, its time replaces the estimate.
type freshness struct {
	freshUntil time.Duration
	// probing is true once a sample has been let through to refresh an expired estimate.
	probing bool
}

func (b *freshness) isFresh(now time.Duration) bool { return now <= b.freshUntil }

// refresh marks a time estimate as fresh. The longer the estimated duration, the longer it stays fresh.
func (b *freshness) refresh(duration, now time.Duration) {
	b.freshUntil = now + max(minTrustPeriod, min(trustPeriodFactor*duration, longTrustPeriod), 2*duration)
}

// finishProbe ends any probe, a trial run that checks an expired estimate. It reports whether there was a probe and it
// was faster than expected. If so, `took` should replace the estimate instead of being averaged into it.
func (b *freshness) finishProbe(took, expected time.Duration) bool {
	doubted := b.probing
	b.probing = false
	return doubted && took < expected
}

// runEstimate predicts the run times of one model session. It starts from a baseline curve, which it corrects as runs
// are measured.
type runEstimate struct {
	baseline  Curve
	priorOnly bool // priorOnly is true if baseline is only a guess and no run has been measured yet.
	runs      int  // runs is the number of runs that have been measured.
	// scale is the moving average of measured time divided by baseline time, over all batch sizes.
	scale float64
	// scales contains, for each batch size, the moving average of measured time divided by baseline time. An entry is 0
	// until a batch of that size has run.
	scales []float64
	// ratios is a ring buffer with each recent run's measured time divided by its expected time.
	ratios   []float64
	p99Ratio float64 // p99Ratio is the 99th percentile of the run time, as a multiple of the expected time.
	p90Ratio float64 // p90Ratio is the 90th percentile of the run time, as a multiple of the expected time.
	// parallel is the moving average of the time to run one sample on all threads, or 0 if unknown.
	parallel time.Duration
	freshness
	// smallest tracks whether the smallest batch size has recently been timed on a single thread.
	smallest freshness
	calm     calmness

	// recent contains the last medianWindow single-threaded run times of the smallest batch size.
	recent []time.Duration
	// median is the median of the times in `recent`. It is 0 until medianWindow runs have been measured.
	median time.Duration
	// fastest is the shortest single-threaded run time of the smallest batch size so far, or 0 if none was measured.
	fastest time.Duration

	current Curve // current is the baseline curve, scaled to match the measured runs.
	// efficient contains the indices of the batch sizes that are worth using. It caches current.efficientSizes().
	efficient []int
}

func newRunEstimate(c Curve, guess bool, now time.Duration) *runEstimate {
	e := &runEstimate{
		baseline:  slices.Clone(c),
		priorOnly: guess,
		scale:     1,
		scales:    make([]float64, len(c)),
		p99Ratio:  1,
		p90Ratio:  1,
		calm:      calmness{arrivalGap: maxArrivalGap},
	}
	for _, p := range c {
		e.p99Ratio = max(e.p99Ratio, float64(p.P99)/float64(p.Expected))
	}
	e.p90Ratio = (1 + e.p99Ratio) / 2 // Guess the 90th percentile until enough runs have been measured.
	e.updateCurve()
	e.refresh(e.current[0].Expected, now)
	e.smallest = e.freshness
	return e
}

// isTrusted reports whether the estimate is based on a recent measurement. The queue drops a sample as unable to meet
// its deadline only if the estimate is trusted.
func (e *runEstimate) isTrusted(now time.Duration) bool {
	return !e.priorOnly && e.isFresh(now)
}

// extendTrust keeps the estimate from going stale while a batch runs, since no new measurement can arrive before the
// batch ends. The argument takes is the batch's expected duration.
func (e *runEstimate) extendTrust(takes, now time.Duration) {
	e.freshUntil = max(e.freshUntil, now+trustPeriodFactor*takes)
}

// observe updates the estimate with the measured time of one batch of the given size.
func (e *runEstimate) observe(size int, took, now time.Duration) {
	i := slices.IndexFunc(e.baseline, func(p Point) bool { return p.Size == size })
	if i < 0 {
		return
	}
	took = max(took, time.Microsecond)
	e.recordRatio(float64(took)/float64(e.current[i].Expected), e.priorOnly)
	if e.finishProbe(took, e.current[i].Expected) {
		e.rescale(float64(took) / float64(e.current[i].Expected))
	}
	ratio := float64(took) / float64(e.baseline[i].Expected)
	if e.priorOnly {
		e.priorOnly = false
		e.scale = ratio
	} else {
		ratio = min(ratio, outlierFactor*float64(e.current[i].Expected)/float64(e.baseline[i].Expected))
		e.scale += ewmaWeight * (ratio - e.scale)
	}
	if e.scales[i] == 0 {
		e.scales[i] = ratio
	} else {
		e.scales[i] += ewmaWeight * (ratio - e.scales[i])
	}
	e.updateCurve()
	if i == 0 {
		e.updateMedian(took)
		e.fastest = min(cmp.Or(e.fastest, took), took)
		e.smallest.refresh(e.current[0].Expected, now)
	}
	e.refresh(e.current[0].Expected, now)
}

func (e *runEstimate) updateMedian(took time.Duration) {
	if e.recent = append(e.recent, took); len(e.recent) >= medianWindow {
		e.recent = e.recent[len(e.recent)-medianWindow:]
		sorted := [medianWindow]time.Duration(e.recent)
		slices.Sort(sorted[:])
		e.median = sorted[medianWindow/2]
	}
}

// typicalTime returns an optimistic run time for the smallest batch: the lower of the median and the mean. CPU
// contention makes a few runs very slow, so the mean alone would reject frames that are likely to finish in time.
func (e *runEstimate) typicalTime() time.Duration {
	if e.median == 0 {
		return e.current[0].Expected
	}
	return min(e.median, e.current[0].Expected)
}

// rescale multiplies all expected times by a factor.
func (e *runEstimate) rescale(by float64) {
	e.parallel = time.Duration(by * float64(e.parallel))
	e.rescaleCurve(by)
}

// rescaleCurve multiplies the expected single-threaded time of every batch size by the given factor.
func (e *runEstimate) rescaleCurve(by float64) {
	e.scale *= by
	for i := range e.scales {
		e.scales[i] *= by
	}
	e.updateCurve()
}

// recordRatio records the ratio of a measured run time to the expected time, and updates the percentiles.
func (e *runEstimate) recordRatio(r float64, first bool) {
	if first {
		return // Ignore the first run, because its expected time was only a guess.
	}
	if len(e.ratios) < ratioWindow {
		e.ratios = append(e.ratios, r)
	} else {
		e.ratios[e.runs%ratioWindow] = r
	}
	e.runs++
	if e.runs < minRatios {
		e.p99Ratio = max(e.p99Ratio, min(r, outlierFactor))
	}
	if e.runs%16 == 0 {
		sorted := slices.Sorted(slices.Values(e.ratios))
		e.p90Ratio = max(1, stats.Quantile(sorted, 0.9))
		if e.runs >= minRatios {
			e.p99Ratio = max(1, stats.Quantile(sorted, 0.99))
		}
	}
}

// observeParallel records how long one sample took to run on all threads.
//
// If the single-threaded estimate is stale, it also caps that estimate at executors * e.parallel. An estimate that is
// too high would not correct itself, because the scheduler would stop making the single-threaded runs that update it.
func (e *runEstimate) observeParallel(took time.Duration, executors int, now time.Duration) {
	took = max(took, time.Microsecond)
	if !e.priorOnly {
		e.calm.noteParallelRun(took, e.typicalTime(), now)
	}
	if e.parallel == 0 {
		e.parallel = took
	}
	if e.finishProbe(took, e.parallel) {
		e.rescale(float64(took) / float64(e.parallel))
	}
	e.parallel += time.Duration(ewmaWeight * float64(min(took, outlierFactor*e.parallel)-e.parallel))
	bound := time.Duration(executors) * e.parallel
	if executors > 1 && !e.smallest.isFresh(now) && e.current[0].Expected > bound {
		e.rescaleCurve(float64(bound) / float64(e.current[0].Expected))
	}
	e.refresh(e.current[0].Expected, now)
}

// minRunTime returns the shortest time in which one sample can run.
func (e *runEstimate) minRunTime() time.Duration {
	if e.parallel > 0 {
		return min(e.parallel, e.current[0].Expected)
	}
	return e.current[0].Expected
}

// minTimePerSample returns the time per sample, in nanoseconds, when all executors run at their best throughput.
func (e *runEstimate) minTimePerSample(executors int) float64 {
	best := float64(e.minRunTime())
	for _, p := range e.current {
		best = min(best, float64(p.Expected)/float64(p.Size*executors))
	}
	return best
}

// updateCurve recomputes e.current by multiplying the baseline times by the measured scale factors.
func (e *runEstimate) updateCurve() {
	if e.current == nil {
		e.current = slices.Clone(e.baseline)
	}
	for i, p := range e.baseline {
		drift := e.scales[i]
		if drift == 0 {
			drift = e.scale
		}
		expected := max(float64(p.Expected)*drift, float64(time.Microsecond))
		e.current[i].Expected = time.Duration(expected)
		e.current[i].P99 = time.Duration(expected * e.p99Ratio)
	}
	e.efficient = e.current.efficientSizes()
}

// lowersMeanLatency reports whether using the batch size at index i gives n waiting samples a mean latency at least as
// low as the smallest batch size does. It is a trade-off: a larger batch delays the first samples, but finishes the
// later ones sooner.
func (e *runEstimate) lowersMeanLatency(i, n int) bool {
	if i == 0 {
		return true
	}

	// k is the size of batch i, and m is the queue length, both as multiples of the smallest batch size.
	smallest := e.current[0]
	k := float64(e.current[i].Size) / float64(smallest.Size)
	m := max(float64(n)/float64(smallest.Size), k)

	// Compare the total latency of the queued samples under two plans: run one large batch, or run k batches of the
	// smallest size.
	batched := m * float64(e.current[i].Expected)
	oneByOne := float64(smallest.Expected) * k * (2*m - k + 1) / 2
	return batched <= oneByOne
}
