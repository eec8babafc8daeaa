package schedule

import (
	"fmt"
	"math"
	"regexp"
	"strings"
	"testing"
	"time"
)

// The card runs 55 frames a second in full batches, and the flood sends twice as many. Nothing overlaps on this card,
// so further lanes cannot help, but a model that was not profiled has them.
func TestSteadyLineBesideAFloodOnLanes(t *testing.T) {
	for _, lanes := range []int{1, 2, 3} {
		t.Run(fmt.Sprint(lanes, " lanes"), func(t *testing.T) {
			s := parseScript(t, fmt.Sprintf(`device lanes=%d
				model net 1=62ms 2=74ms 4=98ms 8=146ms
				at 0ms steady model=net count=120 every=167ms budget=400ms line=a
				at 1s flood model=net count=2090 every=9091us budget=400ms line=b`, lanes))
			s.queue.config.Depth = 256
			log := s.play()
			inTime := func(line string) (n int) {
				for _, run := range regexp.MustCompile(`runs a batch.*`).FindAllString(log, -1) {
					n += strings.Count(run, line)
				}
				return n - len(regexp.MustCompile(line+`\d+ is late`).FindAllString(log, -1))
			}
			if steady, flood := inTime("steady"), inTime("flood"); steady < 120 || flood < 880 {
				t.Errorf("%d of 120 steady frames were in time, and %d of the flood, for which 940 fit", steady, flood)
			}
			curve, _ := s.queue.Curve("net")
			for i, p := range curve {
				if want := s.curves["net"][i].Expected; math.Abs(float64(p.Expected-want)) > 0.01*float64(want) {
					t.Errorf("a batch of %d is estimated at %v, but takes %v", p.Size, p.Expected, want)
				}
			}
		})
	}
}

// One slow run has made a batch of 2 look useless, so the queue plans two samples as a batch of 4.
func TestLaneBatchCorrectsTheSizeThatHasRun(t *testing.T) {
	s := parseScript(t, `device lanes=2
		model net 1=60ms 2=130ms 4=100ms
		at 0ms f model=net count=2 budget=110ms`)
	for _, sample := range s.arrivals {
		if err := s.queue.Add(sample, s.now); err != nil {
			t.Fatal(err)
		}
	}
	d, batch := s.queue.NextOnLane(s.now)
	if len(d.Batch) != 2 {
		t.Fatalf("got a batch of %d samples, want 2", len(d.Batch))
	}
	s.queue.FinishLane(batch, true, s.now.Add(70*time.Millisecond))
	if curve, _ := s.queue.Curve("net"); curve[1].Expected.Round(time.Millisecond) != 70*time.Millisecond {
		t.Errorf("got the curve %v, want 70 ms for a batch of 2", curve)
	}
}

// The first batch ends after 4 ms, and the third sample may wait for others until 1 µs later.
func TestPartialBatchBesideABusyLaneWaitsOnce(t *testing.T) {
	s := parseScript(t, `device lanes=2 max_delay=4001us
		model net 1=3ms 2=4ms
		at 0ms f model=net count=3`)
	for _, sample := range s.arrivals {
		if err := s.queue.Add(sample, s.now); err != nil {
			t.Fatal(err)
		}
	}
	s.queue.NextOnLane(s.now)
	if d, _ := s.queue.NextOnLane(s.now); d.Wait != s.queue.config.MaxDelay {
		t.Errorf("got a wait of %v, want %v", d.Wait, s.queue.config.MaxDelay)
	}
}

// The line can wait for the two samples of a check, but not for a full batch.
func TestCheckTakesNoReplayAlong(t *testing.T) {
	log := parseScript(t, `device lanes=2
		model net 1=55ms 2=60ms 32=210ms
		at 0ms steady model=net count=5 every=200ms budget=120ms line=a
		at 100ms replay model=net count=40 priority=bulk
		at 190ms check model=net count=2 budget=1m priority=bulk`).play()
	if !strings.Contains(log, "check1 check2\n") || regexp.MustCompile(`dropped|late|refused`).MatchString(log) {
		t.Errorf("want the check in a batch of its own, and every frame in time:\n%s", log)
	}
}

// Three batches are in progress for most of the time, and the card computes for 400 ms in all.
func TestLineIsChargedOnlyItsOwnTimeOnLanes(t *testing.T) {
	s := parseScript(t, `device lanes=3 speedup=3
		model net 1=4ms
		at 0ms f model=net count=100 every=4ms budget=1s line=a`)
	s.play()
	if got := s.queue.Uses(s.now)[0].Total; (got - 400*time.Millisecond).Abs() > 20*time.Millisecond {
		t.Errorf("the line has used the card for %v, want 400 ms", got)
	}
}
