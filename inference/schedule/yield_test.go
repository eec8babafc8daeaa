package schedule_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inference/schedule/scheduletest"
	"github.com/assay-vision/assay/inspection"
)

// These are the session IDs of two models that compete for a device. lineModel judges production frames, and draftModel
// is being tested on stored images in the background.
const (
	lineModel = iota
	draftModel
)

func curveOf(d scheduletest.Device) (c schedule.Curve) {
	for _, size := range d.Sizes {
		c = append(c, schedule.Point{Size: size, Expected: d.Takes(size), P99: d.Takes(size)})
	}
	return c
}

// beside simulates a production line and a background replay that share one device. The replay keeps inFlight samples
// outstanding. The results are the fraction of the line's frames that met their deadline, and the fraction of full
// speed that the replay reached.
func beside(
	t *testing.T,
	device, draft scheduletest.Device,
	trace []scheduletest.Arrival,
	inFlight int,
) (inTime, replayed float64) {
	t.Helper()
	q := newQueue(t, device.Executors)
	devices := []scheduletest.Device{lineModel: device, draftModel: draft}
	for session, d := range devices {
		if err := q.SetCurve(session, curveOf(d), epoch); err != nil {
			t.Fatal(err)
		}
	}
	running := make([]schedule.Decision[int, *event], device.Executors)
	ends := make([]time.Duration, device.Executors)
	owed, next := inFlight, 0
	for now := time.Duration(0); next < len(trace); {
		at := epoch.Add(now)
		for i, d := range running {
			if len(d.Batch) > 0 && ends[i] <= now {
				session := d.Batch[0].Session
				q.Observe(session, d.Size, devices[session].Takes(d.Size), at)
				for _, s := range d.Batch {
					if session == draftModel {
						owed++
						replayed++
					} else if !at.After(s.Deadline) {
						inTime++
					}
				}
				running[i].Batch = nil
			}
		}
		for ; owed > 0; owed-- {
			_ = q.Add(&sample{Session: draftModel, Priority: inspection.PriorityBulk, Arrival: at}, at)
		}
		for ; next < len(trace) && trace[next].At <= now; next++ {
			// Ignore the error. A refused frame never runs, so it counts as late.
			_ = q.Add(&sample{Arrival: at, Deadline: epoch.Add(trace[next].Due())}, at)
		}
		then := trace[min(next, len(trace)-1)].At
		for i := range running {
			if len(running[i].Batch) == 0 {
				running[i] = q.Next(i, at)
				ends[i] = now + running[i].Wait
				if d := running[i]; len(d.Batch) > 0 {
					ends[i] = now + devices[d.Batch[0].Session].Takes(d.Size)
				}
			}
			if ends[i] > now {
				then = min(then, ends[i])
			}
		}
		now = then
	}
	return inTime / float64(len(trace)), replayed / trace[len(trace)-1].At.Seconds() / draft.Capacity()
}

// A replay is a background job that judges stored images again. It must not disturb production: 98 % of production
// frames must stay on time, however slow the replay's model is. The replay must still make progress, and must get most
// of the idle time when that is safe.
func TestReplayYieldsToLine(t *testing.T) {
	cpu, gpu := scheduletest.CPU(), scheduletest.GPU()
	for _, c := range []struct {
		device scheduletest.Device
		load   float64
		budget time.Duration
		// draftModel takes `slower` times as long to run as lineModel.
		slower      int
		minReplayed float64
	}{
		{cpu, 0.6, 100 * ms, 1, 0.3},
		{cpu, 0.6, 20 * ms, 1, 0.1},
		{cpu, 0.6, 12 * ms, 1, 0.02},
		{cpu, 0.6, 8 * ms, 1, 0.005},
		{cpu, 0.6, 5 * ms, 1, 0.002},
		{cpu, 0.6, 20 * ms, 10, 0.005},
		{cpu, 0.1, 20 * ms, 50, 0.01},
		{cpu, 0.95, 50 * ms, 1, 0.001},
		{cpu, 1.5, 50 * ms, 1, 0.001},
		{gpu, 0.6, 100 * ms, 1, 0.02},
		{gpu, 0.3, 200 * ms, 1, 0.05},
		{gpu, 0.1, 25 * ms, 1, 0.05},
		{gpu, 0.1, 25 * ms, 10, 0.001},
	} {
		name := fmt.Sprintf("%s at %g, budget %v, draft %dx", c.device.Name, c.load, c.budget, c.slower)
		rate := c.load * c.device.Capacity()
		length := time.Duration(5000 / rate * float64(time.Second))
		trace := scheduletest.Poisson(rand.New(rand.NewPCG(1, 1)), rate, length, 1, c.budget)
		draft := c.device.Slowed(c.slower)
		alone, _ := beside(t, c.device, draft, trace, 0)
		got, replayed := beside(t, c.device, draft, trace, 32)
		t.Logf("%s: in time %.3f of %.3f = %.3f, replay %.3f", name, got, alone, got/alone, replayed)
		if got < 0.98*alone || replayed < c.minReplayed {
			t.Errorf("%s: want at least 0.98 in time, and a replay at %g", name, c.minReplayed)
		}
	}
}

// lineBeside returns a queue with two executors in which background work competes with production. The queue has just
// handled a production frame that had only 2 ms to spare. It now contains three background (replay) samples that take
// 100 ms each.
func lineBeside(t *testing.T) (q *queue, now time.Time) {
	t.Helper()
	q = newQueue(t, 2)
	for session, takes := range []time.Duration{lineModel: 10 * ms, draftModel: 100 * ms} {
		if err := q.SetCurve(session, schedule.Curve{{Size: 1, Expected: takes, P99: takes}}, epoch); err != nil {
			t.Fatal(err)
		}
	}
	now = epoch.Add(100 * time.Second)
	if _, err := offer(q, 100*time.Second, 12*ms); err != nil || len(q.Next(0, now).Batch) != 1 {
		t.Fatalf("the line's frame does not run: %v", err)
	}
	now = now.Add(10 * ms)
	q.Next(0, now)
	for range 3 {
		if err := q.Add(
			&sample{Session: draftModel, Priority: inspection.PriorityBulk, Arrival: now},
			now,
		); err != nil {
			t.Fatal(err)
		}
	}
	return q, now
}

func TestReplayLeavesLineItsExecutorUntilItStops(t *testing.T) {
	q, now := lineBeside(t)
	if d := q.Next(0, now); len(d.Batch) != 1 || d.Parallelism != schedule.Serial {
		t.Fatalf("the executor that the line does not need: got %+v, want a batch on one thread", d)
	}
	if d := q.Next(1, now); len(d.Batch) != 0 || d.Wait == 0 {
		t.Fatalf("the executor that the line needs: got %+v, want it to wait", d)
	}
	now = now.Add(11 * time.Second)
	for executor := range 2 {
		if d := q.Next(executor, now); len(d.Batch) != 1 || d.Parallelism == schedule.Serial {
			t.Errorf("executor %d after the line has stopped: got %+v, want a batch", executor, d)
		}
	}
}

// Queued background work (a replay) must not lengthen the latency forecast. Otherwise the router would consider the
// node busy.
func TestForecastIgnoresQueuedReplay(t *testing.T) {
	q, now := lineBeside(t)
	for range 90 {
		if err := q.Add(&sample{Arrival: now, Deadline: now.Add(time.Minute)}, now); err != nil {
			t.Fatal(err)
		}
	}
	q.Reserve(&schedule.Reservation[int]{Session: draftModel, Priority: inspection.PriorityBulk, Remaining: 50})
	f := q.Forecast(&sample{Arrival: now, Deadline: now.Add(time.Hour)}, schedule.Reservation[int]{}, now)
	if f.Wait != 450*ms || q.Yielding() != 3 {
		t.Errorf("got a wait of %v with %d that yield, want the line's own 450 ms, and 3", f.Wait, q.Yielding())
	}
}

func TestReplayLeavesRoomForBulkWorkWithADeadline(t *testing.T) {
	q, now := lineBeside(t)
	for full := false; !full; {
		full = q.Add(&sample{Session: draftModel, Priority: inspection.PriorityBulk, Arrival: now}, now) != nil
	}
	err := q.Add(&sample{Priority: inspection.PriorityBulk, Arrival: now, Deadline: now.Add(time.Second)}, now)
	if err != nil {
		t.Error(err)
	}
}
