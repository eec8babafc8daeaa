package inference

import (
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/batch"
	st "github.com/assay-vision/assay/inference/schedule/scheduletest"
	"github.com/assay-vision/assay/inspection"
)

// A node's own line sends 0.7 frames a second, which take 0.8 s each. A peer offers a further frame whenever it can.
func TestAPeersBacklogMakesNoLocalLineLate(t *testing.T) {
	const run = 800 * ms
	for name, c := range map[string]struct {
		workers int
		budget  time.Duration
		samples int // samples is the number of regions in each of the peer's frames.
		// atOnce is how many of the peer's four frames the node should accept at once.
		atOnce int
	}{
		"one worker stays free":          {workers: 2, budget: 1200 * ms, samples: 1, atOnce: 1},
		"three of four workers help":     {workers: 4, budget: 1200 * ms, samples: 1, atOnce: 3},
		"the only worker stays free":     {workers: 1, budget: 1200 * ms, samples: 1, atOnce: 0},
		"regions would take all workers": {workers: 2, budget: 1200 * ms, samples: 2, atOnce: 0},
		"the budget allows two runs":     {workers: 2, budget: 1700 * ms, samples: 1, atOnce: 4},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := newSharedDevice(t, st.Device{
				Name:      backend.CPU,
				Executors: c.workers,
				Sizes:     []int{1},
				Takes:     func(int) time.Duration { return run },
			})
			defer d.batcher.Close()
			end := time.Now().Add(30 * time.Second)
			var wg sync.WaitGroup
			var accepted guests
			most := 0
			for range 4 {
				wg.Go(func() {
					for time.Sleep(time.Second); time.Now().Before(end); time.Sleep(10 * ms) {
						opts := batch.Options{
							Line:     "backlog",
							Origin:   inspection.OriginGuest,
							Deadline: time.Now().Add(time.Minute),
						}
						f := d.batcher.Forecast(d.sessions[0], opts, opts.ReservationOf(c.samples-1))
						leave, err := accepted.admit(f, opts.Deadline)
						if errors.Is(err, inspection.ErrOverloaded) {
							continue
						}
						accepted.mu.Lock()
						most = max(most, accepted.inFlight)
						accepted.mu.Unlock()
						mustSucceed(t, d.batcher.Do(t.Context(), d.sessions[0], opts, noTask{}))
						leave()
					}
				})
			}
			for time.Now().Before(end) {
				wg.Go(func() {
					if !d.judge(&simulatedLine{budget: c.budget}, "steady") {
						t.Errorf("%s: a frame of the node's own line was late", name)
					}
				})
				time.Sleep(time.Second * 10 / 7)
			}
			wg.Wait()
			if most != c.atOnce {
				t.Errorf("%s: the node accepted %d frames at once, want %d", name, most, c.atOnce)
			}
		})
	}
}

func TestAGuestThatWouldBeLateIsDeclinedAtOnce(t *testing.T) {
	var g guests
	busy := inspection.Forecast{Wait: time.Hour, Takes: ms}
	if _, err := g.admit(busy, time.Now().Add(time.Minute)); !errors.Is(err, inspection.ErrOverloaded) {
		t.Errorf("got %v, want a refusal", err)
	}
	if _, err := g.admit(busy, time.Time{}); err != nil {
		t.Errorf("without a deadline: got %v", err)
	}
}

// The router must learn that a frame of a line within its share would not wait behind a flood.
func TestForecastsAllowForShares(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		device := st.CPU().Slowed(timeScale)
		device.Sizes = device.Sizes[:1]
		d := newSharedDevice(t, device)
		defer d.batcher.Close()
		var wg sync.WaitGroup
		for range 200 {
			wg.Go(func() { d.judge(&simulatedLine{budget: 5 * time.Second}, "flood") })
		}
		time.Sleep(time.Second)
		wait := func(line string) time.Duration {
			opts := batch.Options{Line: line, Deadline: time.Now().Add(5 * time.Second)}
			return d.batcher.Forecast(d.sessions[0], opts, batch.Reservation{}).Wait
		}
		if steady, flood := wait("steady"), wait("flood"); steady > device.Takes(1) || flood < 2500*ms {
			t.Errorf(
				"got waits of %v and %v, want at most one run for a new line, and 3 s for the flood",
				steady,
				flood,
			)
		}
		wg.Wait()
	})
}

func TestTheLineAboveItsShareIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		simulated := st.CPU().Slowed(timeScale)
		simulated.Sizes = simulated.Sizes[:1]
		d := newSharedDevice(t, simulated)
		defer d.batcher.Close()
		e, err := New(Config{Threads: simulated.Executors}, nil, nil, "n", slog.New(slog.DiscardHandler), nil)
		mustSucceed(t, err)
		defer e.Close()
		d.batcher = e.devices.CPU()
		mustSucceed(t, d.batcher.SetCurve(d.sessions[0], curveOf(simulated)))
		d.fair = &e.fairness
		play := func(lines ...simulatedLine) []inspection.Excess {
			var wg sync.WaitGroup
			defer wg.Wait()
			end := time.Now().Add(20 * time.Second)
			for _, l := range lines {
				wg.Go(func() { l.run(simulated, end, &wg, func() { d.judge(&l, l.name) }) })
			}
			time.Sleep(time.Until(end))
			return e.Excesses()
		}
		flood := simulatedLine{name: "flood", load: 2, budget: time.Second}
		steady := simulatedLine{name: "steady", load: 0.25, budget: time.Second}
		if got := play(flood); len(got) != 0 {
			t.Errorf("a line alone: got %v, want no excess", got)
		}
		got := play(flood, steady)
		near := func(got, want float64) bool { return got > 0.95*want && got < 1.05*want }
		capacity := simulated.Capacity()
		if len(got) != 1 || got[0].Line != "flood" || got[0].Device != backend.CPU ||
			!near(got[0].Asks, 2*capacity) || !near(got[0].Gets, 0.75*capacity) || !near(got[0].Part, 0.75) {
			t.Errorf("got %v, want the flood, which asks for %.0f frames a second and gets 75 %%", got, 2*capacity)
		}
		flood.load = 0.7
		if got := play(flood, steady); len(got) != 0 {
			t.Errorf("all frames are in time: got %v, want no excess", got)
		}
	})
}

func TestAFullSemaphoreRefusesTheLineAboveItsShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := batch.NewSemaphore(1, 4, "")
		var wg sync.WaitGroup
		refused := map[string]int{}
		for _, line := range []string{"a", "a", "a", "a", "a", "a", "a", "b", "b", "b", "b"} {
			wg.Go(func() {
				opts := batch.Options{Line: line}
				if err := g.Acquire(
					t.Context(),
					opts,
					func() (time.Time, bool) { return time.Time{}, false },
				); err != nil {
					refused[line]++
					return
				}
				time.Sleep(time.Second)
				g.Release(opts)
			})
			synctest.Wait()
		}
		wg.Wait()
		// Line a has the slot and all four places. Line b still gets a slot and its two places.
		if refused["a"] != 2 || refused["b"] != 1 {
			t.Errorf("got the refusals %v, want 2 of a and 1 of b", refused)
		}
	})
}
