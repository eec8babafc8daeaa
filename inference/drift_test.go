package inference

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inspection"
)

// The engine compares a model's actual run times with the times measured during profiling. If they drift apart, the
// model's status must say so.
func TestStatusReportsDrift(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one := plan.Point{
			Setting: plan.Setting{Variant: "default", Threads: 1, Callers: 1, Batch: 1},
			Median:  10 * ms,
			P99:     10 * ms,
			Runs:    9,
		}
		all := plan.Point{
			Setting: plan.Setting{Variant: "default", Threads: 2, Callers: 1, Batch: 1},
			Median:  6 * ms,
			P99:     6 * ms,
			Runs:    9,
		}
		p := plan.Plan{Surface: plan.Surface{one, all}, Choice: plan.Choice{Throughput: one, Idle: &all}}
		fake := newParallelFake(10*ms, 6*ms)
		s := &monitoredSession{
			Session: fake,
			plan:    p,
			monitor: plan.NewDriftMonitor(p, slog.New(slog.DiscardHandler),
				prometheus.NewGauge(prometheus.GaugeOpts{Name: "ratio"})),
		}
		ref := inspection.ModelRef{Name: "m", Version: "1", Digest: "d"}
		l := &loadedModel{ref: ref, cpu: newReplica(new(device), "default", s), aliasing: new(aliasingMonitor)}
		l.placement.Store(&placement{})
		e := &Engine{
			loaded: map[string]*loadedModel{"d": l},
			states: map[string]*Status{"d": {Model: ref, State: StateReady}},
		}
		b, err := startBatcher(BatcherConfig{Workers: 2, Queue: 4})
		mustSucceed(t, err)
		defer b.Close()
		frames := func(n int) {
			t.Helper()
			for range n {
				if err := b.Do(context.Background(), s, TaskOptions{}, &fakeTask{number: 1}); err != nil {
					t.Fatal(err)
				}
				time.Sleep(2 * ms) // Keep the pause short, because drift detection ignores runs on an idle node.
			}
		}
		frames(5000)
		if got := e.Models()[0].Drift; got != "" {
			t.Errorf("as measured: says %q, want nothing", got)
		}
		if r := s.monitor.Report(); r.Parallel.Runs != 5000 || r.Parallel.P99 != 6*ms {
			t.Errorf("got %+v, want 5000 runs by all threads of 6 ms", r)
		}
		fake.parallelTakes = 9 * ms
		frames(5000)
		if got := e.Models()[0].Drift; !strings.Contains(got, "1.50 times what was measured") ||
			!strings.Contains(got, "assay models profile") {
			t.Errorf("half slower for 50 s: says %q, want the ratio and the next step", got)
		}
	})
}
