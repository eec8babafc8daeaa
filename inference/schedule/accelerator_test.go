package schedule

import (
	"fmt"
	"math"
	"regexp"
	"strings"
	"testing"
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
