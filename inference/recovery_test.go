package inference

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	st "github.com/assay-vision/assay/inference/schedule/scheduletest"
)

// stallingSession is a fake Session that becomes much slower for a period, like a machine that is swapping.
type stallingSession struct {
	*simulatedSession
	from, until time.Time
	slow        time.Duration
}

func (s *stallingSession) Lease(size int) (backend.Batch, error) { return stallingBatch{s, size}, nil }

type stallingBatch struct {
	*stallingSession
	size int
}

func (stallingBatch) Inputs() [][]byte { return nil }
func (stallingBatch) Release()         {}
func (s stallingBatch) Run() ([]decode.Output, error) {
	takes := s.device.Takes(s.size)
	if now := time.Now(); now.After(s.from) && now.Before(s.until) {
		takes = time.Duration(s.size) * s.slow
	}
	time.Sleep(takes)
	return nil, nil
}

// Within a second after a slowdown ends, nearly all frames must be on time again. This is hard because the scheduler
// drops frames that it expects to be late. It has to run one anyway now and then, to discover that the device is fast
// again.
func TestSchedulerRecoversFromStall(t *testing.T) {
	const begins, watched = 5 * time.Second, 20 * time.Second
	for _, c := range []struct {
		sizes       []int
		slow, lasts time.Duration
	}{
		{[]int{1, 2, 4, 8}, 60 * ms, 2 * time.Second},
		{[]int{1, 2, 4, 8}, 100 * ms, 10 * time.Second},
		{[]int{1, 2, 4, 8}, 300 * ms, 10 * time.Second},
		{[]int{1, 2, 4, 8}, 300 * ms, time.Minute},
		{[]int{1}, 100 * ms, 10 * time.Second},
	} {
		device := st.CPU()
		device.Sizes = c.sizes
		over := begins + c.lasts
		trace := st.Poisson(rand.New(rand.NewPCG(1, 2)), 0.5*device.Capacity(), over+watched, 1, 50*ms)
		late, total := 0, 0
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			s := &stallingSession{
				simulatedSession: &simulatedSession{device: device, kind: backend.CPU},
				from:             start.Add(begins),
				until:            start.Add(over),
				slow:             c.slow,
			}
			play(t, s, device.Executors, curveOf(device), trace, func(a st.Arrival, inTime bool) {
				if a.At > over+time.Second {
					total++
					if !inTime {
						late++
					}
				}
			})
		})
		if total < 1000 || late > total/100 {
			t.Errorf("sizes %v, runs of %v for %v: %d of %d late from a second after it, want at most one of a hundred",
				c.sizes, c.slow, c.lasts, late, total)
		}
	}
}
