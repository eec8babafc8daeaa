package plan

import (
	"bytes"
	"log/slog"
	"math"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// newTestMonitor returns a DriftMonitor with fixed profiling results. A run is expected to take 10 ms on its own, 12 ms
// next to another run, and 6 ms with two threads.
func newTestMonitor() (w *DriftMonitor, log *bytes.Buffer, gauge prometheus.Gauge) {
	surface := Surface{
		{Setting{"default", 1, 1, 1}, 10 * ms, 0, 11 * ms, 9},
		{Setting{"default", 1, 2, 1}, 12 * ms, 0, 13 * ms, 9},
		{Setting{"default", 2, 1, 1}, 6 * ms, 0, 7 * ms, 9},
		{Setting{"int8", 1, 1, 1}, ms, 0, ms, 9},
	}
	log = &bytes.Buffer{}
	gauge = prometheus.NewGauge(prometheus.GaugeOpts{Name: "ratio"})
	p := Plan{Surface: surface, Choice: Choice{Throughput: surface[1], Idle: &surface[2]}}
	w = NewDriftMonitor(p, slog.New(slog.NewTextHandler(log, nil)), gauge)
	w.externalLoad.counters = func() (all, own time.Duration, ok bool) { return 0, 0, true }
	return w, log, gauge
}

// runs feeds w back-to-back model runs of duration `took`, until `during` has elapsed. If `wide` is true, they count as
// multi-threaded.
func (w *DriftMonitor) runs(during time.Duration, wide bool, took time.Duration) {
	for end := time.Now().Add(during); time.Now().Before(end); {
		time.Sleep(took)
		w.Observe(wide, 1, took)
	}
}

func TestDriftMonitorWarnsOnceAfterSustainedDrift(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, log, gauge := newTestMonitor()
		expect := func(when string, drifted, warns bool, lines int) {
			t.Helper()
			if r := w.Report(); r.Drifted != drifted || warns == (r.Warning() == "") {
				t.Errorf("%s: got drifted %v, warning %q; want %v, %v", when, r.Drifted, r.Warning(), drifted, warns)
			}
			if n := strings.Count(log.String(), "\n"); n != lines {
				t.Errorf("%s: got %d log lines, want %d:\n%s", when, n, lines, log)
			}
		}
		w.runs(time.Minute, false, 11*ms)
		w.runs(time.Minute, true, 6*ms)
		expect("as planned", false, false, 0)
		if got := value(t, gauge); got != 1 {
			t.Errorf("as planned: the gauge says %v, want 1", got)
		}
		w.runs(time.Minute, false, 14*ms)
		expect("a sixth slower", false, false, 0)
		w.runs(20*time.Second, false, 18*ms)
		expect("half slower for 20 s", false, false, 0)
		w.runs(10*time.Second, false, 12*ms)
		w.runs(20*time.Second, false, 18*ms)
		expect("and again", false, false, 0)
		w.runs(15*time.Second, false, 18*ms)
		expect("half slower for 35 s", true, true, 1)
		if got := value(t, gauge); math.Abs(got-1.5) > 0.01 {
			t.Errorf("half slower: the gauge says %v, want 1.5", got)
		}
		w.runs(time.Minute, false, 20*ms)
		expect("slower still", true, true, 1)
		w.runs(20*time.Second, false, 12*ms)
		expect("as planned for 20 s", true, false, 1)
		w.runs(15*time.Second, false, 12*ms)
		expect("as planned for 35 s", false, false, 2)
		w.runs(40*time.Second, true, 3*ms)
		expect("twice as fast", true, false, 3)
		w.SetPlan(w.plan)
		expect("profiled again", false, false, 3)
	})
}

// The monitor must ignore slow runs on a mostly idle node, because an idle CPU lowers its clock speed. It must still
// warn if other programs are using the CPU.
func TestDriftMonitorIgnoresIdleNodeUnlessContended(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, log, gauge := newTestMonitor()
		begun, foreign := time.Now(), 0.0
		w.externalLoad.counters = func() (all, own time.Duration, ok bool) {
			return time.Duration(foreign * float64(time.Since(begun)) * float64(runtime.NumCPU())), 0, true
		}
		paced := func() {
			for range 600 {
				time.Sleep(100 * ms)
				w.Observe(false, 1, 30*ms)
			}
		}
		paced()
		if r := w.Report(); r.Drifted || r.Ratio != 0 || log.Len() > 0 {
			t.Errorf("nobody else at work: got %+v and log %q, want no drift", r, log)
		}
		foreign = 0.5
		paced()
		if !w.Report().Drifted {
			t.Errorf("others take half of the machine: got no drift, want one")
		}
		foreign, begun = 0, time.Now()
		paced()
		if r := w.Report(); r.Drifted || value(t, gauge) != 1 {
			t.Errorf("others are gone: got %+v, want no drift", r)
		}
	})
}

func TestDriftMonitorIgnoresSingleStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, log, _ := newTestMonitor()
		for range 20 {
			w.runs(10*time.Second, false, 11*ms)
			w.Observe(false, 1, 10*time.Second)
		}
		// Also test a stall when the model runs only once a second. This is harder to ignore, because the stall then
		// inflates the moving average for minutes.
		for i := range 200 {
			time.Sleep(time.Second)
			took := 11 * ms
			if i == 50 {
				took = 10 * time.Second
			}
			w.Observe(false, 1, took)
		}
		if r := w.Report(); r.Drifted || log.Len() > 0 {
			t.Errorf("got drifted %v and %q, want neither", r.Drifted, log)
		}
	})
}

func TestDriftReportHasMeanAndP99(t *testing.T) {
	w, _, _ := newTestMonitor()
	for i := range 300 {
		took := 10 * ms
		if i%50 == 0 {
			took = 40 * ms
		}
		w.Observe(false, 1, took)
	}
	w.Observe(true, 1, 6*ms)
	// The monitor has no expected time for a batch of 4. It counts this run, but cannot tell whether the run was slow.
	w.Observe(true, 4, 60*ms)
	r := w.Report()
	if r.SingleThread.Runs != 300 || r.SingleThread.P99 != 40*ms || r.SingleThread.Mean < 10*ms ||
		r.SingleThread.Mean > 13*ms {
		t.Errorf("by one thread got %+v, want 300 runs, p99 40 ms and a mean just above 10 ms", r.SingleThread)
	}
	if r.Parallel.Runs != 2 || r.Parallel.P99 != 60*ms {
		t.Errorf("by all threads got %+v, want 2 runs and p99 60 ms", r.Parallel)
	}
	if r.Ratio < 1 || r.Ratio > 1.2 {
		t.Errorf("got ratio %v, want near 1", r.Ratio)
	}
}

func value(t *testing.T, g prometheus.Gauge) float64 {
	t.Helper()
	var m dto.Metric
	if err := g.Write(&m); err != nil {
		t.Fatal(err)
	}
	return m.GetGauge().GetValue()
}

func TestLargerMemoryBankOfAnInheritedPlanIsNoDrift(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, _, _ := newTestMonitor()
		w.plan.Inherited = true
		if w.runs(time.Minute, false, 18*ms); w.Report().Drifted {
			t.Error("a version that was slower from the start counts as drifted")
		}
		if w.runs(time.Minute, false, 27*ms); !w.Report().Drifted {
			t.Error("a later slowdown is not noticed")
		}
	})
}
