package batch

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// A task must fail as soon as too little time is left to run it, without waiting for its deadline.
func TestInfeasibleTaskFailsEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, err := startBatcher(CPUConfig{Workers: 1, Config: Config{Queue: 10}})
		mustSucceed(t, err)
		s := &fakeSession{sizes: []int{1}, takes: 100 * ms, device: backend.CPU}
		mustSucceed(t, b.SetCurve(s, schedule.Curve{{Size: 1, Expected: 100 * ms, P99: 100 * ms}}))
		var wg sync.WaitGroup
		occupyWorker(b, s, &wg)
		for _, c := range []struct {
			name                string
			left, answeredAfter time.Duration
			bytes               int
		}{
			{"hopeless when it comes", 99 * ms, 0, 0},
			{"hopeless when it comes, for its decoding", 110 * ms, 0, 2_000_000},
			{"hopeless before the worker is free", 150 * ms, 50*ms + 1, 0},
		} {
			task := &fakeTask{number: 1}
			start := time.Now()
			wg.Go(func() {
				err := b.Do(
					context.Background(),
					s,
					Options{
						Priority: inspection.PriorityBulk,
						Deadline: start.Add(c.left),
						Source:   schedule.Source{Format: inspection.FormatJPEG},
						Bytes:    c.bytes,
					},
					task,
				)
				took := time.Since(start)
				if !errors.Is(err, inspection.ErrDeadline) || took != c.answeredAfter || task.fills > 0 {
					t.Errorf("%s: got %v after %v and %d fills, want ErrDeadline after %v",
						c.name, err, took, task.fills, c.answeredAfter)
				}
			})
		}
		wg.Wait()
		if got := valueOf(t, b.metrics.dropped.WithLabelValues("bulk")); got != 3 {
			t.Errorf("got %v counted as dropped early, want 3", got)
		}
		if got := valueOf(t, b.metrics.depth); got != 0 {
			t.Errorf("got a queue of %v, want it empty", got)
		}
		b.Close()
	})
}

func TestBatcherLearnsAndUnregistersSessions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, err := startBatcher(CPUConfig{Workers: 2, Config: Config{Queue: 10}})
		mustSucceed(t, err)
		defer b.Close()
		s := newParallelFake(20*ms, 11*ms)
		do := func(left time.Duration) error {
			return b.Do(context.Background(), s, Options{Deadline: time.Now().Add(left)}, &fakeTask{number: 1})
		}
		synctest.Wait() // let the workers finish their initial poll of the queue
		// A lone task runs on all threads. Curve describes only single-threaded runs, so it must still be unknown
		// afterwards.
		mustSucceed(t, do(50*ms))
		if c, ok := b.Curve(s); ok {
			t.Errorf("got curve %v from a parallel run", c)
		}
		var intersection sync.WaitGroup
		for i := range 2 {
			intersection.Go(func() {
				// Delay the second task, so that it arrives while the first is still writing its input tensor.
				time.Sleep(time.Duration(i) * ms)
				mustSucceed(t, b.Do(context.Background(), s, Options{}, &fakeTask{number: 1, takes: 2 * ms}))
			})
		}
		intersection.Wait()
		if c, ok := b.Curve(s); !ok || c[0].Expected != 20*ms {
			t.Errorf("got curve %v, %t; want 20 ms for one", c, ok)
		}
		mustSucceed(t, do(11*ms)) // only a parallel run can meet this deadline
		if err := do(10 * ms); !errors.Is(err, inspection.ErrDeadline) {
			t.Errorf("10 ms for what takes 11 at least: got %v, want ErrDeadline", err)
		}
		b.Unregister(s)
		mustSucceed(t, do(11*ms))
	})
}

func valueOf(t *testing.T, m prometheus.Metric) float64 {
	t.Helper()
	var out dto.Metric
	mustSucceed(t, m.Write(&out))
	return out.GetCounter().GetValue() + out.GetGauge().GetValue()
}
