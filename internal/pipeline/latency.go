package pipeline

import (
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection/stats"
)

// commitLatency estimates how long a write takes to become durable, starting from Config.CommitReserve.
//
// It takes one sample per group commit rather than per frame, so that a disk stall counts only once.
type commitLatency struct {
	mu      sync.Mutex
	samples [512]time.Duration // ring buffer
	sorted  [512]time.Duration // scratch space for sorting
	n       int                // total number of samples added
	q85     time.Duration      // 85th percentile of the last reserveWindow samples
	q99     time.Duration      // 99th percentile of all buffered samples
}

const (
	// reserveWindow is the number of recent commits from which q85 is computed. Every frame sets aside q85 of its time
	// budget for its commit, so the window is small to let a disk stall be forgotten quickly.
	reserveWindow = 32

	// firstEstimateAfter is the number of commits between two updates of q85. Until the first update, q85 is a guess.
	firstEstimateAfter = 8
	estimateEvery      = 32 // samples between estimates of the 99th percentile
)

func newCommitLatency(initial time.Duration) *commitLatency {
	return &commitLatency{q85: initial, q99: initial}
}

func (r *commitLatency) add(d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.samples[r.n%len(r.samples)] = d
	r.n++
	if r.n%firstEstimateAfter == 0 {
		r.q85 = r.quantile(0.85, reserveWindow)
	}
	if r.n == firstEstimateAfter || r.n%estimateEvery == 0 {
		r.q99 = r.quantile(0.99, len(r.samples))
	}
}

// quantile returns the q-quantile of the last `window` samples. The caller must hold mu.
func (r *commitLatency) quantile(q float64, window int) time.Duration {
	latest := r.sorted[:min(r.n, window)]
	for i := range latest {
		latest[i] = r.samples[(r.n-1-i)%len(r.samples)]
	}
	slices.Sort(latest)
	return stats.Quantile(latest, q)
}

// p85 returns the 85th percentile of recent commit latencies. Coordinator.decideBy reserves this much time for a
// frame's commit.
func (r *commitLatency) p85() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.q85
}

// p99 returns the 99th percentile of commit latency. Callers use it to start a commit early enough for the reply to be
// on time.
func (r *commitLatency) p99() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.q99
}
