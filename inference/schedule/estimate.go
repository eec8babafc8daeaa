package schedule

import (
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection/stats"
)

const (
	// ewmaWeight is the weight of one run in the exponentially weighted moving averages (EWMA).
	ewmaWeight = 1.0 / 16
	// outlierFactor caps a measured run at this multiple of the expected time, so that one stall has little effect.
	outlierFactor = 4.0
	// Percentiles are taken over the last ratioWindow runs. The 99th needs at least minRatios of them.
	ratioWindow = 256
	minRatios   = 64
	// medianWindow is short, so that the median forgets a disturbance sooner than the mean does.
	medianWindow = 9
	// An unconfirmed estimate stays fresh for minTrustPeriod, or trustPeriodFactor times its own value if that is
	// longer.
	minTrustPeriod    = 250 * time.Millisecond
	trustPeriodFactor = 4
	// Beyond longTrustPeriod the factor falls to two, so that a line recovers within a second from runs of 300 ms.
	longTrustPeriod = 600 * time.Millisecond
)

// freshness decides whether an estimate may reject samples. An estimate that is far too high would reject every
// sample, and no run could correct it. So it goes stale without measurements, like a circuit breaker that becomes
// half-open: the next sample is admitted as a probe, and replaces the estimate if it is faster.
type freshness struct {
	freshUntil time.Duration
	probing    bool // a sample was admitted only because the estimate is stale
}

func (b *freshness) isFresh(now time.Duration) bool { return now <= b.freshUntil }

// refresh marks an estimate of the given duration as confirmed.
func (b *freshness) refresh(duration, now time.Duration) {
	b.freshUntil = now + max(minTrustPeriod, min(trustPeriodFactor*duration, longTrustPeriod), 2*duration)
}

// finishProbe ends a probe, if there is one, and reports whether its measured time should replace the estimate.
func (b *freshness) finishProbe(took, expected time.Duration) bool {
	doubted := b.probing
	b.probing = false
	return doubted && took < expected
}

// runEstimate holds one session's latency curve and its corrections from measured runs.
type runEstimate struct {
	baseline  Curve
	priorOnly bool          // only the curve's shape is known, until the first run gives its scale
	runs      int           // measured runs
	scale     float64       // EWMA of measured / baseline over all sizes
	scales    []float64     // the same for each size; 0 if not measured
	ratios    []float64     // ring buffer of measured / expected
	p99Ratio  float64       // p99 / expected
	p90Ratio  float64       // p90 / expected
	parallel  time.Duration // EWMA of one sample with intra-op parallelism; 0 if unknown
	freshness
	smallest freshness // of the smallest batch on one executor; other runs do not confirm it
	calm     calmness

	recent []time.Duration // the last medianWindow runs of the smallest batch on one executor
	median time.Duration   // of recent; 0 until it is full

	current   Curve // baseline with the corrections applied
	efficient []int // current.efficientSizes(), cached
}

func newRunEstimate(c Curve, guess bool, now time.Duration) *runEstimate {
	e := &runEstimate{
		baseline:  slices.Clone(c),
		priorOnly: guess,
		scale:     1,
		scales:    make([]float64, len(c)),
		p99Ratio:  1,
		p90Ratio:  1,
	}
	for _, p := range c {
		e.p99Ratio = max(e.p99Ratio, float64(p.P99)/float64(p.Expected))
	}
	e.p90Ratio = (1 + e.p99Ratio) / 2 // until runs were measured
	e.updateCurve()
	e.refresh(e.current[0].Expected, now)
	e.smallest = e.freshness
	return e
}

// isTrusted reports whether the estimate may reject samples: it is measured and fresh.
func (e *runEstimate) isTrusted(now time.Duration) bool {
	return !e.priorOnly && e.isFresh(now)
}

// extendTrust keeps the estimate fresh while a batch runs, because nothing can confirm it until the batch ends.
func (e *runEstimate) extendTrust(takes, now time.Duration) {
	e.freshUntil = max(e.freshUntil, now+trustPeriodFactor*takes)
}

// observe corrects the estimate by a measured run.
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

// typicalTime returns the time below which a run of the smallest batch will probably not end. Beside another program a
// few runs take very long, so the mean alone would refuse frames that have a good chance.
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

// rescaleCurve multiplies the expected times of all batch sizes on one executor by a factor.
func (e *runEstimate) rescaleCurve(by float64) {
	e.scale *= by
	for i := range e.scales {
		e.scales[i] *= by
	}
	e.updateCurve()
}

// recordRatio records a measured time over the expected one.
func (e *runEstimate) recordRatio(r float64, first bool) {
	if first {
		return // the expected time was a guess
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

// observeParallel records a run of one sample with intra-op parallelism, on the threads of all executors.
//
// Such runs keep the estimate fresh, but do not measure one executor. If that time is far too high, only samples that
// find the device idle are admitted, and all of them run in parallel. So while it is unconfirmed, it is bounded: one
// thread needs no more time than all threads together.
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

// minTimePerSample returns the nanoseconds per sample at the best throughput of all executors together.
func (e *runEstimate) minTimePerSample(executors int) float64 {
	best := float64(e.minRunTime())
	for _, p := range e.current {
		best = min(best, float64(p.Expected)/float64(p.Size*executors))
	}
	return best
}

// updateCurve applies the corrections to the curve.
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

// lowersMeanLatency reports whether the batch size at index i gives n waiting samples a lower mean completion time
// than the smallest size. Batching delays the first samples and speeds up those behind them.
func (e *runEstimate) lowersMeanLatency(i, n int) bool {
	if i == 0 {
		return true
	}

	// Count in units of the smallest batch: k units fit the larger batch, and m units wait.
	smallest := e.current[0]
	k := float64(e.current[i].Size) / float64(smallest.Size)
	m := max(float64(n)/float64(smallest.Size), k)

	// Compare the total delay that the first k units cause to all m.
	batched := m * float64(e.current[i].Expected)
	oneByOne := float64(smallest.Expected) * k * (2*m - k + 1) / 2
	return batched <= oneByOne
}
