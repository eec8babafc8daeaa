package schedule_test

import (
	"testing"
	"time"

	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// tenMilliseconds returns a queue whose model takes 10 ms for one sample (p90 12 ms, p99 14 ms), and 19 ms for a batch
// of two.
func tenMilliseconds(t *testing.T, executors int) *queue {
	t.Helper()
	q := newQueue(t, executors)
	curve := schedule.Curve{{Size: 1, Expected: 10 * ms, P99: 14 * ms}, {Size: 2, Expected: 19 * ms, P99: 19 * ms}}
	if err := q.SetCurve(0, curve, epoch); err != nil {
		t.Fatal(err)
	}
	return q
}

func TestOverloadPrefersTheFrameWithMostTimeLeft(t *testing.T) {
	for _, c := range []struct {
		name     string
		missRate float64
		// left contains the milliseconds until each queued frame's deadline. Every frame started with 75 ms.
		left []int
		want int
	}{
		{"overloaded", 0.5, []int{13, 15, 25, 35}, 35},
		{"few frames are missed", 0.05, []int{13, 15, 25, 35}, 15},
		{"all can be in time", 0.5, []int{15, 25, 35}, 15},
		{"ample time is enough", 0.5, []int{13, 15, 45, 75}, 45},
		{"an even chance under overload", 0.5, []int{11, 35}, 35},
		{"an even chance that costs no other frame", 0.05, []int{11, 35}, 11},
	} {
		q := tenMilliseconds(t, 1)
		for _, left := range c.left {
			due := epoch.Add(time.Duration(left) * ms)
			s := &sample{Arrival: due.Add(-75 * ms), Deadline: due, Standing: schedule.Standing{MissRate: c.missRate}}
			if err := q.Add(s, epoch); err != nil {
				t.Fatal(err)
			}
		}
		batch := q.Next(0, epoch).Batch
		if got := batch[0].Deadline.Sub(epoch); len(batch) != 1 || got != time.Duration(c.want)*ms {
			t.Errorf("%s: got a batch of %d with %v left, want one frame with %d ms", c.name, len(batch), got, c.want)
		}
	}
}

func TestAllThreadsOnlyWhileCalmOrRequired(t *testing.T) {
	q := tenMilliseconds(t, 2)
	q.ObserveParallel(0, 6*ms, epoch)
	var at time.Duration
	start := func(executor int, left time.Duration) schedule.Parallelism {
		if _, err := offer(q, at, left); err != nil {
			t.Fatal(err)
		}
		return q.Next(executor, epoch.Add(at)).Parallelism
	}
	expect := func(when string, left time.Duration, want schedule.Parallelism) {
		q.FinishAll(epoch.Add(at))
		if got := start(0, left); got != want {
			t.Errorf("%s, with %v left: got parallelism %d, want %d", when, left, got, want)
		}
	}
	expect("calm", 50*ms, schedule.ParallelIfAlone)
	q.ObserveParallel(0, 20*ms, epoch)
	expect("after a stall", 50*ms, schedule.Serial)
	expect("after a stall", 9*ms, schedule.ParallelRequired)
	at += 300 * ms
	expect("after the pause", 50*ms, schedule.ParallelIfAlone)
	q.ObserveParallel(0, 20*ms, epoch.Add(at))
	at += 300 * ms
	expect("after a second stall", 50*ms, schedule.Serial)
	at += time.Second
	for range 20 {
		start(1, 50*ms)
	}
	expect("crowded", 50*ms, schedule.Serial)
	expect("crowded", 9*ms, schedule.ParallelRequired)
}

func TestASampleThatSavesCPUUsesAllThreadsOnlyIfItMust(t *testing.T) {
	for budget, want := range map[time.Duration]schedule.Parallelism{
		50 * ms: schedule.Serial,
		9 * ms:  schedule.ParallelRequired,
	} {
		q := tenMilliseconds(t, 2)
		q.ObserveParallel(0, 6*ms, epoch)
		now := epoch.Add(time.Second)
		if err := q.Add(&sample{SavesCPU: true, Arrival: now, Deadline: now.Add(budget)}, now); err != nil {
			t.Fatal(err)
		}
		if d := q.Next(0, now); len(d.Batch) != 1 || d.Parallelism != want {
			t.Errorf(
				"a budget of %v: got %d samples with the parallelism %v, want %v",
				budget,
				len(d.Batch),
				d.Parallelism,
				want,
			)
		}
	}
}

// If a camera's deadline is shorter than the model's run time, all its frames are refused. Those refusals must not make
// the node count as overloaded.
func TestHopelessFramesDoNotCount(t *testing.T) {
	var f schedule.Fairness
	for range 10 {
		ticket := f.Arrive(inspection.CameraName{}, epoch.Add(ms), epoch)
		if ticket.Contended() {
			t.Fatalf("got %+v after frames that were refused at their arrival", ticket.Standing)
		}
		f.Finish(ticket, true, epoch)
	}
}

func TestAFewSlowRunsRefuseNoLikelyFrame(t *testing.T) {
	q := tenMilliseconds(t, 1)
	for range 20 {
		for _, took := range []time.Duration{10 * ms, 10 * ms, 40 * ms} {
			q.Observe(0, 1, took, epoch)
		}
	}
	if _, err := offer(q, 0, 11*ms); err != nil {
		t.Errorf("11 ms left, where two runs of three take 10: got %v", err)
	}
	if _, err := offer(q, 0, 9*ms); err == nil {
		t.Error("9 ms left, where no run takes less than 10: the frame was admitted")
	}
}

// Far beyond its capacity, a node refuses most frames at their arrival, so the few that run seem to arrive alone.
func TestRefusedFramesEndParallelRuns(t *testing.T) {
	for name, c := range map[string]struct {
		every, left time.Duration
		want        schedule.Parallelism
	}{
		"overload":                     {2 * ms, 20 * ms, schedule.Serial},
		"one thread was never in time": {2 * ms, 9 * ms, schedule.ParallelRequired},
		"a throttled processor":        {40 * ms, 20 * ms, schedule.ParallelRequired},
	} {
		q := tenMilliseconds(t, 2)
		q.ObserveParallel(0, 6*ms, epoch)
		q.Observe(0, 1, 10*ms, epoch)
		var at time.Duration
		for range 200 {
			at += c.every
			q.Observe(0, 1, 30*ms, epoch.Add(at))
			if _, err := offer(q, at, ms); err == nil {
				t.Fatalf("%s: a frame with 1 ms was accepted", name)
			}
		}
		if _, err := offer(q, at, c.left); err != nil {
			t.Fatal(err)
		}
		if got := q.Next(0, epoch.Add(at)).Parallelism; got != c.want {
			t.Errorf("%s: got parallelism %d, want %d", name, got, c.want)
		}
	}
}
