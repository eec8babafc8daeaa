package inference

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/schedule"
)

// prefillableFake is a fakeTask that may be filled while it is queued.
type prefillableFake struct{ *fakeTask }

func (prefillableFake) allowPrefill() {}

// prefillRig simulates a GPU that needs 80 ms to fill a batch of 8 samples, and 80 ms to run it. A single sample takes
// 10 ms and 45 ms. The rig must run in a synctest bubble.
type prefillRig struct {
	*Batcher
	t       *testing.T
	session *fakeSession
	callers sync.WaitGroup
	frames  []*prefillFrame
}

type prefillFrame struct {
	fakeTask
	forecast, took time.Duration
	err            error
}

func newPrefillRig(t *testing.T, prefill bool) *prefillRig {
	t.Helper()
	b, err := startBatcher(BatcherConfig{Workers: 1, Queue: 1024, ReadAsync: true, Prefill: prefill})
	mustSucceed(t, err)
	t.Cleanup(b.Close)
	s := &fakeSession{sizes: []int{1, 2, 4, 8}, takes: 40 * ms, each: 5 * ms}
	var curve schedule.Curve
	for _, size := range s.sizes {
		takes := s.takes + time.Duration(size)*s.each
		curve = append(curve, schedule.Point{Size: size, Expected: takes, P99: takes})
	}
	mustSucceed(t, b.SetCurve(s, curve))
	return &prefillRig{Batcher: b, t: t, session: s}
}

// send queues n frames, and returns the last of them.
func (r *prefillRig) send(n int, budget time.Duration) *prefillFrame {
	for range n {
		start := time.Now()
		opts := TaskOptions{Deadline: start.Add(budget), Source: stagedSource, Bytes: 10e6}
		f := &prefillFrame{fakeTask: fakeTask{number: uint32(len(r.frames) + 1), takes: 10 * ms}}
		f.forecast = r.Forecast(r.session, opts, schedule.Reservation[backend.Session]{}).Done()
		r.frames = append(r.frames, f)
		r.callers.Go(func() {
			f.err = r.Do(context.Background(), r.session, opts, prefillableFake{&f.fakeTask})
			f.took = time.Since(start)
			if f.err == nil && f.got != float32(f.number) {
				r.t.Errorf("frame %d got the result of frame %v", f.number, f.got)
			}
		})
		synctest.Wait()
	}
	return r.frames[len(r.frames)-1]
}

func TestPrefillKeepsTheDeviceBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newPrefillRig(t, true)
		lone := r.send(1, time.Minute)
		last := r.send(160, time.Minute)
		r.callers.Wait()
		if lone.took != 55*ms || lone.forecast != lone.took {
			t.Errorf("a lone frame took %v with a forecast of %v, want 55ms", lone.took, lone.forecast)
		}
		if last.took > 1700*ms || (last.took-last.forecast).Abs() > 50*ms {
			t.Errorf("20 batches took %v with a forecast of %v, want about 80ms for each", last.took, last.forecast)
		}
	})
}

func TestUrgentFrameOvertakesPrefilledBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newPrefillRig(t, true)
		r.send(1, time.Minute)
		prefilled := r.send(4, time.Minute)
		time.Sleep(54 * ms)
		synctest.Wait()
		if prefilled.fills != 1 {
			t.Errorf("the next batch was filled %d times during the run, want once", prefilled.fills)
		}
		urgent := r.send(1, 60*ms)
		r.callers.Wait()
		if urgent.err != nil || urgent.took > 60*ms || prefilled.err != nil {
			t.Errorf(
				"got %v after %v with the batches %v, want frame 6 in time",
				urgent.err,
				urgent.took,
				r.session.ran,
			)
		}
	})
}

// Without prefilling, the device can judge 50 frames a second.
func TestPrefillWithRandomArrivals(t *testing.T) {
	const frames = 500
	play := func(prefill bool, rate float64, budget time.Duration) (inTime float64, forecastError time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			r := newPrefillRig(t, prefill)
			gap := poisson(rate)
			for range frames {
				r.send(1, budget)
				time.Sleep(gap())
			}
			r.callers.Wait()
			var errs []time.Duration
			for _, f := range r.frames {
				if f.err == nil && f.took <= budget {
					errs = append(errs, (f.took - f.forecast).Abs())
				}
			}
			slices.Sort(errs)
			inTime, forecastError = float64(len(errs))/frames, errs[len(errs)/2]
		})
		return inTime, forecastError
	}
	for _, c := range []struct {
		rate   float64
		budget time.Duration
		want   float64
	}{
		{20, 120 * ms, 0},
		{40, 200 * ms, 0.95},
		{80, 250 * ms, 0.7},
		{40, 600 * ms, 1},
		{80, 600 * ms, 0.99},
		{150, 600 * ms, 0.6},
	} {
		without, errorWithout := play(false, c.rate, c.budget)
		with, errorWith := play(true, c.rate, c.budget)
		t.Logf("%v frames/s within %v: %.3f in time (%.3f without), median forecast error %v (%v without)",
			c.rate, c.budget, with, without, errorWith, errorWithout)
		if with < max(c.want, without) || errorWith > max(errorWithout, 15*ms) {
			t.Errorf("want at least %v in time, and nothing worse than without prefilling", c.want)
		}
	}
}
