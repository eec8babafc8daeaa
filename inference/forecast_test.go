package inference

import (
	"context"
	"fmt"
	"image"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inference/batch"
	st "github.com/assay-vision/assay/inference/schedule/scheduletest"
	"github.com/assay-vision/assay/inspection"
)

// forecastErrors measures how well the batcher predicts latency. For each sample in the trace, it compares the forecast
// made on arrival with the actual latency. It returns the absolute errors in ascending order, leaving out dropped
// samples.
func forecastErrors(t *testing.T, d st.Device, trace []st.Arrival) (errs []time.Duration) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		b, err := startBatcher(batch.CPUConfig{Workers: d.Executors, Config: batch.Config{Queue: 1024}})
		mustSucceed(t, err)
		s := &simulatedSession{device: d, kind: d.Name}
		mustSucceed(t, b.SetCurve(s, curveOf(d)))
		start := time.Now()
		var mu sync.Mutex
		var callers sync.WaitGroup
		for _, a := range trace {
			time.Sleep(a.At - time.Since(start))
			synctest.Wait()
			opts := batch.Options{Deadline: start.Add(a.Due())}
			f := b.Forecast(s, opts, batch.Reservation{})
			callers.Go(func() {
				arrival := time.Now()
				if b.Do(context.Background(), s, opts, noTask{}) == nil {
					mu.Lock()
					defer mu.Unlock()
					errs = append(errs, (time.Since(arrival) - f.Done()).Abs())
				}
			})
		}
		callers.Wait()
		b.Close()
	})
	slices.Sort(errs)
	return errs
}

// Latency forecasts must be accurate, because the router uses them to choose a node. The test runs in virtual time.
func TestForecastAccuracy(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	for _, d := range []st.Device{st.CPU().Slowed(timeScale), st.GPU().Slowed(timeScale)} {
		for _, load := range []float64{0.3, 0.6, 0.9, 1.2} {
			for _, burst := range []int{1, 6} {
				rng := rand.New(rand.NewPCG(7, uint64(load*100)))
				errs := forecastErrors(t, d, st.Poisson(rng, load*d.Capacity(), 100*time.Second, burst, deadline))
				frame := d.Takes(1)
				median := errs[len(errs)/2]
				p90 := errs[len(errs)*9/10]
				name := fmt.Sprintf("%s load %.1f bursts of %d", d.Name, load, burst)
				t.Logf("%-26s wrong by %.2f of a frame's time in the median, %.2f at p90 | n %d",
					name, median.Seconds()/frame.Seconds(), p90.Seconds()/frame.Seconds(), len(errs))
				most := 0.3
				if burst > 1 {
					// Allow a larger error for bursts, because a frame's forecast cannot include other frames that
					// arrive at the same moment.
					most = 0.5
				}
				if load <= 0.9 && median.Seconds() > most*frame.Seconds() {
					t.Errorf("%s: wrong by %v in the median, want at most %.1f of a frame's %v",
						name, median, most, frame)
				}
			}
		}
	}
}

// The latency forecast for a tiled frame must cover all its tiles. Forecasts for other frames must account for those
// tiles too, even before they are queued.
func TestForecastCountsAllTiles(t *testing.T) {
	for _, threads := range []int{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			e, job := tiledEngine(t, &spotRuntime{takes: 10 * ms}, threads)
			come := func(w, h int, left time.Duration) (j inspection.Job) {
				j = job(grey(w, h, image.Rectangle{}, 0, nil))
				j.Deadline = time.Now().Add(left)
				return j
			}
			small := func(left time.Duration) inspection.Job { return come(32, 32, left) }
			if f := e.Forecast(small(time.Second)); f.Known() {
				t.Errorf("got %+v before any run was measured, want nothing", f)
			}
			for range 3 {
				_, err := e.Inspect(context.Background(), small(time.Second))
				mustSucceed(t, err)
			}
			var all sync.WaitGroup
			for _, c := range []struct {
				name string
				job  inspection.Job
			}{
				{"50 tiles", come(400, 110, 3*time.Second)},
				{"50 more behind them", come(400, 110, 4*time.Second)},
				{"a small one behind the first", small(3500 * ms)},
				{"a small one before all", small(500 * ms)},
			} {
				f := e.Forecast(c.job)
				start := time.Now()
				all.Go(func() {
					_, err := e.Inspect(context.Background(), c.job)
					took := time.Since(start)
					t.Logf("%d threads, %s: %v, forecast %v", threads, c.name, took, f)
					if err != nil || (took-f.Done()).Abs() > max(took/10, 15*ms) {
						t.Errorf("%d threads, %s: got %v after %v, forecast was %+v", threads, c.name, err, took, f)
					}
				})
				time.Sleep(15 * ms)
			}
			all.Wait()
			if f := e.Forecast(small(time.Second)); f.Wait != 0 {
				t.Errorf("got %+v of an engine without work, want no wait", f)
			}
			other := small(time.Second)
			other.Model.Digest = "other"
			if f := e.Forecast(other); f.Known() {
				t.Errorf("got %+v for a model that is not prepared, want nothing", f)
			}
			mustSucceed(t, e.Close())
		})
	}
}

func TestConcurrency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, job := tiledEngine(t, &spotRuntime{}, 4)
		whole := e.Concurrency(job(grey(32, 32, image.Rectangle{}, 0, nil)))
		tiled := e.Concurrency(job(grey(400, 110, image.Rectangle{}, 0, nil)))
		if whole != 4 || tiled != 1 {
			t.Errorf("four workers need %d whole frames or %d of 50 tiles, want 4 and 1", whole, tiled)
		}
		mustSucceed(t, e.Close())
		r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{newSimulatedGPU("cuda:0")}, threads: 2})
		if got := r.Concurrency(r.job(1, 8, time.Second)); got != 2+3*32 {
			t.Errorf("two workers and a GPU need %d frames, want two and three batches of 32", got)
		}
	})
}
