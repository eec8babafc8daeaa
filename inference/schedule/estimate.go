package schedule

import (
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection/stats"
)

const (
	// gain is the weight of one measured run in the moving averages.
	gain = 1.0 / 16
	// outlier caps a measured run at so many times the expected time: a stall of the machine says little about the next
	// run.
	outlier = 4.0
	// The 99th percentile is taken over the last recent runs, once there are enough.
	recent = 256
	enough = 64
	// An estimate that no run confirms is trusted for stale, or for retried times its own length if that is longer.
	stale   = 250 * time.Millisecond
	retried = 4
)

// trust says whether an estimate may refuse samples. One that is far too long would refuse all of them, and then no run
// could correct it. So trust expires without new measurements. The next sample is let through, and if it is faster than
// the estimate, its time replaces the estimate.
type trust struct {
	until   time.Duration // trusted until then
	doubted bool          // since then a sample was let through that the estimate would have refused
}

func (b *trust) believed(now time.Duration) bool { return now <= b.until }

// believe renews the trust in an estimate of the length says.
func (b *trust) believe(says, now time.Duration) {
	b.until = now + max(stale, retried*says)
}

// refuted reports whether a measured time replaces the estimate: the estimate was in doubt, and is longer.
func (b *trust) refuted(took, expected time.Duration) bool {
	doubted := b.doubted
	b.doubted = false
	return doubted && took < expected
}

// estimate holds one session's run times: a curve, and corrections from measured runs.
type estimate struct {
	curve  Curve
	guess  bool          // only the curve's shape is known, until the first run gives its scale
	runs   int           // measured runs
	drift  float64       // moving average of measured / curve over all sizes
	drifts []float64     // the same of each size; 0 where none was measured
	ratios []float64     // measured / expected of the last runs, a ring
	spread float64       // p99 / expected
	likely float64       // p90 / expected
	alone  time.Duration // moving average of one sample run by all threads; 0 where that is unknown
	trust

	now    Curve // the curve as corrected, kept so that a decision costs no arithmetic
	useful []int // see Curve.useful, of now
}

func newEstimate(c Curve, guess bool, now time.Duration) *estimate {
	e := &estimate{
		curve:  slices.Clone(c),
		guess:  guess,
		drift:  1,
		drifts: make([]float64, len(c)),
		spread: 1,
		likely: 1,
	}
	for _, p := range c {
		e.spread = max(e.spread, float64(p.P99)/float64(p.Expected))
	}
	e.likely = (1 + e.spread) / 2 // until runs were measured
	e.correct()
	e.believe(e.now[0].Expected, now)
	return e
}

// known reports whether the estimate may refuse samples: it was measured, and it is trusted.
func (e *estimate) known(now time.Duration) bool { return !e.guess && e.believed(now) }

// begin extends the trust while a batch runs, because nothing can confirm the estimate until it ends.
func (e *estimate) begin(takes, now time.Duration) {
	e.until = max(e.until, now+retried*takes)
}

// observe corrects the estimate by a measured run.
func (e *estimate) observe(size int, took, now time.Duration) {
	i := slices.IndexFunc(e.curve, func(p Point) bool { return p.Size == size })
	if i < 0 {
		return
	}
	took = max(took, time.Microsecond)
	e.ratio(float64(took)/float64(e.now[i].Expected), e.guess)
	if e.refuted(took, e.now[i].Expected) {
		e.rescale(float64(took) / float64(e.now[i].Expected))
	}
	ratio := float64(took) / float64(e.curve[i].Expected)
	if e.guess {
		e.guess = false
		e.drift = ratio
	} else {
		ratio = min(ratio, outlier*float64(e.now[i].Expected)/float64(e.curve[i].Expected))
		e.drift += gain * (ratio - e.drift)
	}
	if e.drifts[i] == 0 {
		e.drifts[i] = ratio
	} else {
		e.drifts[i] += gain * (ratio - e.drifts[i])
	}
	e.correct()
	e.believe(e.now[0].Expected, now)
}

// rescale multiplies the expected times of all batch sizes by a factor.
func (e *estimate) rescale(by float64) {
	e.drift *= by
	for i := range e.drifts {
		e.drifts[i] *= by
	}
	e.alone = time.Duration(by * float64(e.alone))
	e.correct()
}

// ratio records a measured time over the expected one.
func (e *estimate) ratio(r float64, first bool) {
	if first {
		return // the expected time was a guess
	}
	if len(e.ratios) < recent {
		e.ratios = append(e.ratios, r)
	} else {
		e.ratios[e.runs%recent] = r
	}
	e.runs++
	if e.runs < enough {
		e.spread = max(e.spread, min(r, outlier))
	}
	if e.runs%16 == 0 {
		sorted := slices.Sorted(slices.Values(e.ratios))
		e.likely = max(1, stats.Quantile(sorted, 0.9))
		if e.runs >= enough {
			e.spread = max(1, stats.Quantile(sorted, 0.99))
		}
	}
}

// observeAlone records a run of one sample with intra-op parallelism, on all threads.
func (e *estimate) observeAlone(took, now time.Duration) {
	took = max(took, time.Microsecond)
	if e.alone == 0 {
		e.alone = took
	}
	if e.refuted(took, e.alone) {
		e.rescale(float64(took) / float64(e.alone))
	}
	e.alone += time.Duration(gain * float64(min(took, outlier*e.alone)-e.alone))
	e.believe(e.now[0].Expected, now)
}

// least returns the shortest time in which one sample can run.
func (e *estimate) least() time.Duration {
	if e.alone > 0 {
		return min(e.alone, e.now[0].Expected)
	}
	return e.now[0].Expected
}

// fastest returns the nanoseconds per sample at the best throughput of all executors together.
func (e *estimate) fastest(executors int) float64 {
	best := float64(e.least())
	for _, p := range e.now {
		best = min(best, float64(p.Expected)/float64(p.Size*executors))
	}
	return best
}

// correct applies the corrections to the curve.
func (e *estimate) correct() {
	if e.now == nil {
		e.now = slices.Clone(e.curve)
	}
	for i, p := range e.curve {
		drift := e.drifts[i]
		if drift == 0 {
			drift = e.drift
		}
		expected := max(float64(p.Expected)*drift, float64(time.Microsecond))
		e.now[i].Expected, e.now[i].P99 = time.Duration(expected), time.Duration(expected*e.spread)
	}
	e.useful = e.now.useful()
}

// quickens reports whether the batch size at index i lets n waiting samples end sooner on average than single runs do.
// Its members all end together, later than the first would alone; the samples behind them end sooner.
func (e *estimate) quickens(i, n int) bool {
	k := float64(e.now[i].Size) / float64(e.now[0].Size)
	alone := float64(e.now[0].Expected)
	behind := max(float64(n)/float64(e.now[0].Size), k)
	return i == 0 || behind*float64(e.now[i].Expected) <= alone*k*(2*behind-k+1)/2
}
