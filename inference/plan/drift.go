package plan

import (
	"fmt"
	"log/slog"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection/stats"
)

// These constants control the detection of drift, which is a lasting change in a model's speed since profiling.
const (
	// driftTolerance is the fraction by which run times may differ from the profiled times before they count as drift.
	driftTolerance = 0.20
	driftAfter     = 30 * time.Second // driftAfter is how long a change in speed must last to count as drift.
	ewmaWeight     = 0.05             // weight of one run in the moving averages
	// maxRunRatio caps each run's ratio of actual to planned time, so that a single stall does not look like drift.
	maxRunRatio = 4
	p99Window   = 256 // p99Window is the number of recent runs used for the 99th percentile.

	// A mostly idle CPU lowers its clock speed, which can double run times. So run times are not checked on an idle
	// machine. The machine counts as idle if both of these are true:
	//   - The model runs for less than minUtilization of the time.
	//   - Other processes use less than maxExternalLoad of the CPU.
	minUtilization  = 0.5
	maxExternalLoad = 0.1
)

// DriftMonitor detects when a model runs slower or faster than it did during profiling. It keeps an exponentially
// weighted moving average (EWMA) of the ratio of actual to planned run time, and ignores brief deviations. It is safe
// for concurrent use.
type DriftMonitor struct {
	log   *slog.Logger
	gauge prometheus.Gauge

	mu   sync.Mutex
	plan Plan
	// ratio is the moving average of actual run time divided by planned run time. It is 0 until a run has been
	// compared.
	ratio        float64
	singleThread runStats
	parallel     runStats
	lastRunEnd   time.Time
	// utilization is the moving average of the fraction of time for which the model is running.
	utilization  float64
	externalLoad externalLoad
	// pending is true while `drifted` is waiting to flip. It flips only once the new state has lasted for driftAfter.
	pending      bool
	pendingSince time.Time
	drifted      bool
	// firstRatios contains, in ascending order, the ratios of actual to planned time of an inherited plan's first runs.
	firstRatios []float64
}

// runStats tracks the moving average of a model's run times, and keeps the most recent times.
type runStats struct {
	mean float64 // in seconds
	last [p99Window]time.Duration
	n    int
}

func (e *runStats) observe(took time.Duration) {
	if e.n == 0 {
		e.mean = took.Seconds()
	}
	e.mean += ewmaWeight * (took.Seconds() - e.mean)
	e.last[e.n%p99Window] = took
	e.n++
}

func (e *runStats) report() RunStats {
	if e.n == 0 {
		return RunStats{}
	}
	last := slices.Sorted(slices.Values(e.last[:min(e.n, p99Window)]))
	return RunStats{
		Mean: time.Duration(e.mean * float64(time.Second)),
		P99:  stats.Quantile(last, 0.99),
		Runs: e.n,
	}
}

// RunStats summarises how long a model's recent runs took.
type RunStats struct {
	Runs int           // Runs is the number of runs since the model was loaded.
	Mean time.Duration // running mean
	P99  time.Duration // P99 is the 99th percentile of the last 256 run times.
}

// DriftReport compares a model's actual run times with the times measured during profiling.
type DriftReport struct {
	// Ratio is the moving average of actual run time divided by planned run time. It is 0 if there are too few runs to
	// tell.
	Ratio        float64
	Drifted      bool     // Drifted is true once run times have differed from the plan by more than 20 % for 30 s.
	SingleThread RunStats // SingleThread summarises the runs that used one thread.
	Parallel     RunStats // Parallel summarises the runs that used several threads.
}

// NewDriftMonitor returns a monitor that compares run times with plan p. The logger should include the model's name.
// The monitor sets gauge to the ratio of actual to planned run time.
func NewDriftMonitor(p Plan, log *slog.Logger, gauge prometheus.Gauge) *DriftMonitor {
	gauge.Set(1)
	return &DriftMonitor{
		log:          log,
		gauge:        gauge,
		plan:         p,
		externalLoad: externalLoad{counters: readCPUTimes},
	}
}

// Observe records the duration of one run and compares it with the plan. The comparison is skipped if the batch size
// was not profiled or the node is mostly idle.
func (w *DriftMonitor) Observe(parallel bool, batch int, took time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if parallel {
		w.parallel.observe(took)
	} else {
		w.singleThread.observe(took)
	}
	fast, slow, ok := w.plannedRange(parallel, batch)
	if w.mostlyIdle(time.Now(), took) {
		w.ratio = 0
		w.pending = false
		w.drifted = false
		w.gauge.Set(1)
		return
	}
	if !ok {
		return
	}
	took = w.calibrated(took, fast, slow)
	r := 1.0
	switch {
	case took > slow:
		r = min(took.Seconds()/slow.Seconds(), maxRunRatio)
	case took < fast:
		r = took.Seconds() / fast.Seconds()
	}
	if w.ratio == 0 {
		w.ratio = 1
	}
	w.ratio += ewmaWeight * (r - w.ratio)
	w.gauge.Set(w.ratio)
	w.updateDrift(time.Now())
}

// calibrated converts a run time to that of the model version on which the plan was measured. A version that has
// inherited its plan may have a larger memory bank, which is not drift, so the median of its first runs sets the scale.
func (w *DriftMonitor) calibrated(took, fast, slow time.Duration) time.Duration {
	const runs = 32
	if !w.plan.Inherited || took <= 0 {
		return took
	}
	if len(w.firstRatios) < runs {
		w.firstRatios = append(w.firstRatios, float64(took)/float64(min(max(took, fast), slow)))
		slices.Sort(w.firstRatios)
	}
	return time.Duration(float64(took) / w.firstRatios[len(w.firstRatios)/2])
}

// mostlyIdle updates w.utilization after a model run, and reports whether the machine is mostly idle. Run times on an
// idle machine cannot be compared with the planned times.
func (w *DriftMonitor) mostlyIdle(now time.Time, took time.Duration) bool {
	if passed := now.Sub(w.lastRunEnd); !w.lastRunEnd.IsZero() && passed > 0 {
		w.utilization += ewmaWeight * (min(took.Seconds()/passed.Seconds(), 1) - w.utilization)
	}
	w.lastRunEnd = now
	return w.utilization < minUtilization && w.externalLoad.fraction(now) < maxExternalLoad
}

// plannedRange returns the range of median run times that profiling measured for a batch size. It is a range because
// the model was profiled both alone and alongside concurrent runs.
func (w *DriftMonitor) plannedRange(parallel bool, batch int) (fast, slow time.Duration, ok bool) {
	c := w.plan.Choice
	for _, p := range w.plan.Surface {
		if p.Variant != c.Throughput.Variant || p.Batch != batch || parallel != (p.Threads > 1) {
			continue
		}
		if !ok {
			fast = p.Median
			slow = p.Median
			ok = true
		}
		fast = min(fast, p.Median)
		slow = max(slow, p.Median)
	}
	return fast, slow, ok
}

// updateDrift sets w.drifted according to whether inference times differ from the plan by more than driftTolerance.
// Changes are debounced for driftAfter, and then logged.
func (w *DriftMonitor) updateDrift(now time.Time) {
	offPlan := math.Max(w.ratio, 1/w.ratio) > 1+driftTolerance
	if offPlan == w.drifted {
		w.pending = false
		return
	}
	if !w.pending {
		w.pending = true
		w.pendingSince = now
	}
	if now.Sub(w.pendingSince) < driftAfter {
		return
	}
	w.drifted = offPlan
	w.pending = false
	if offPlan {
		w.log.Warn("model no longer runs as it was measured",
			"ratio", w.ratio, "measured", w.plan.Measured, "remedy", driftRemedy)
	} else {
		w.log.Info("model runs as it was measured again", "ratio", w.ratio)
	}
}

const driftRemedy = "look for other programs on the machine, or measure it again: assay models profile NAME --measure"

// Report compares the model's recent run times with the times measured during profiling.
func (w *DriftMonitor) Report() DriftReport {
	w.mu.Lock()
	defer w.mu.Unlock()
	return DriftReport{
		Ratio:        w.ratio,
		Drifted:      w.drifted,
		SingleThread: w.singleThread.report(),
		Parallel:     w.parallel.report(),
	}
}

// Warning returns a message that describes the drift, or "" if nobody needs to act. A model that has become faster
// needs no action. Nor does a model that has just recovered, although Drifted stays true for another 30 s.
func (r DriftReport) Warning() string {
	if !r.Drifted || r.Ratio <= 1+driftTolerance {
		return ""
	}
	return fmt.Sprintf("its runs take %.2f times what was measured: %s", r.Ratio, driftRemedy)
}

// SetPlan replaces the plan and resets the drift state.
func (w *DriftMonitor) SetPlan(p Plan) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.plan = p
	w.firstRatios = nil
	w.ratio = 0
	w.pending = false
	w.drifted = false
	w.gauge.Set(1)
}
