package pipeline

import (
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection/stats"
)

// commitLatency estimates the time from submitting a write until it is durable, from recent writes. It starts with
// Config.CommitReserve.
type commitLatency struct {
	mu      sync.Mutex
	samples [512]time.Duration
	sorted  [512]time.Duration // scratch
	n       int                // samples ever taken
	q70     time.Duration      // 70th percentile
	q99     time.Duration      // 99th percentile
}

const (
	estimateEvery      = 32 // samples between estimates
	firstEstimateAfter = 8  // samples before the configured value is replaced
)

func newCommitLatency(initial time.Duration) *commitLatency {
	return &commitLatency{q70: initial, q99: initial}
}

func (r *commitLatency) add(d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.samples[r.n%len(r.samples)] = d
	r.n++
	if r.n != firstEstimateAfter && r.n%estimateEvery != 0 {
		return
	}
	s := r.sorted[:copy(r.sorted[:], r.samples[:min(r.n, len(r.samples))])]
	slices.Sort(s)
	r.q70 = stats.Quantile(s, 0.70)
	r.q99 = stats.Quantile(s, 0.99)
}

// p70 is the reserve for the commit that follows the engine's answer. See decideBy.
func (r *commitLatency) p70() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.q70
}

// p99 is the reserve for commits that we delay on purpose.
func (r *commitLatency) p99() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.q99
}
