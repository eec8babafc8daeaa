package inference

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/schedule"
	st "github.com/assay-vision/assay/inference/schedule/scheduletest"
	"github.com/assay-vision/assay/inspection"
)

// do calls run for one frame, and records whether the camera missed its deadline. It mirrors what Engine.Inspect does.
func (f *fairness) do(camera string, due time.Time, run func(batch.Options) error) error {
	job := inspection.Job{Deadline: due}
	job.Frame.Key.Camera = camera
	_, err := f.judge(&job, func(s schedule.Standing) (inspection.Judgement, error) {
		return inspection.Judgement{}, run(batch.Options{Deadline: due, Standing: s})
	})
	return err
}

// twoCores simulates a two-core engine, and returns a function that judges one frame in 14 ms. If withTools is true,
// that function acquires a frame slot and then runs the model twice, for 7 ms each.
func twoCores(t *testing.T, withTools bool) func(batch.Options) error {
	t.Helper()
	takes := 14*ms + 26 // Add a few nanoseconds, so that no two events happen at exactly the same time.
	if withTools {
		takes /= 2
	}
	d := st.Device{Sizes: []int{1}, Takes: func(int) time.Duration { return takes }}
	s := &simulatedSession{device: d, kind: backend.CPU}
	b, err := startBatcher(batch.CPUConfig{Workers: 2, Config: batch.Config{Queue: 100}})
	mustSucceed(t, err)
	t.Cleanup(b.Close)
	mustSucceed(t, b.SetCurve(s, curveOf(d)))
	run := func(opts batch.Options) error { return b.Do(t.Context(), s, opts, noTask{}) }
	if !withTools {
		return run
	}
	slots := batch.NewSemaphore(2, 100, "")
	slots.Observe(batch.Options{}, 2*takes)
	return func(opts batch.Options) error {
		latest := func() (time.Time, bool) { return b.LatestAdmission(s, opts) }
		if err := slots.Acquire(t.Context(), opts, latest); err != nil {
			return err
		}
		defer slots.Release(opts)
		if err := run(opts); err != nil {
			return err
		}
		return run(batch.Options{Deadline: opts.Deadline})
	}
}

// When not all frames can be judged in time, each camera must lose about the same number. Each camera sends a frame
// every 100 ms, with a deadline of 50 ms. The cameras always send in the same order.
func TestCamerasShareRefusalsEvenly(t *testing.T) {
	const triggers = 150
	for _, c := range []struct {
		name    string
		cameras int
		apart   time.Duration
		fit     float64 // fit is how many frames two cores can judge on time in each 100 ms period.
	}{
		{"triggered together, and all fit", 6, ms / 5, 6},
		{"triggered together, one too many", 7, ms / 5, 6},
		{"triggered together", 10, ms / 5, 6},
		{"one after the other", 25, 4*ms + 1009, 200.0 / 14},
	} {
		for _, withTools := range []bool{false, true} {
			inTime := make([]float64, c.cameras)
			synctest.Test(t, func(t *testing.T) {
				judge := twoCores(t, withTools)
				var fair fairness
				var cameras sync.WaitGroup
				for i := range c.cameras {
					next := time.Now().Add(time.Duration(i) * c.apart)
					cameras.Go(func() {
						for range triggers {
							time.Sleep(time.Until(next))
							due := next.Add(50 * ms)
							if fair.do(fmt.Sprint(i), due, judge) == nil && !time.Now().After(due) {
								inTime[i] += 1.0 / triggers
							}
							next = next.Add(100 * ms)
						}
					})
				}
				cameras.Wait()
			})
			t.Logf("%s, tools %t: %.2f to %.2f", c.name, withTools, slices.Min(inTime), slices.Max(inTime))
			if even := c.fit / float64(c.cameras); slices.Min(inTime) < even-0.05 {
				t.Errorf("%s, tools %t: got shares in time of %.2f, want %.2f each", c.name, withTools, inTime, even)
			}
		}
	}
}
