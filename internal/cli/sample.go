package cli

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection/stats"
)

// maxSample bounds the times that a sample keeps: 2 MiB. Of that many the quantiles are exact; of more, a p99 lies
// between the true p98.96 and p99.04, 19 times of 20.
const maxSample = 1 << 18

// sample is a reservoir sample of latencies (Vitter's algorithm R). The maximum is always exact.
type sample struct {
	kept []time.Duration
	seen int64
	max  time.Duration
}

func (s *sample) add(d time.Duration) {
	s.seen++
	s.max = max(s.max, d)
	if len(s.kept) < maxSample {
		s.kept = append(s.kept, d)
	} else if i := rand.Int64N(s.seen); i < maxSample {
		s.kept[i] = d
	}
}

// quantile returns the smallest time that a share q of the kept ones does not exceed, in milliseconds. It sorts them.
func (s *sample) quantile(q float64) float64 {
	slices.Sort(s.kept)
	return float64(stats.Quantile(s.kept, q)) / float64(time.Millisecond)
}
