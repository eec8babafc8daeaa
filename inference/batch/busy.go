package batch

import (
	"sync"
	"time"
)

// busyClock integrates the busy share of a device's workers over time. It includes batches that are still running, so
// that a batch of three seconds appears as three busy seconds in a row, and not as a peak at its end.
type busyClock struct {
	workers int

	mu      sync.Mutex
	active  int // active is the number of busy workers. Any number above `workers` means that all are busy.
	updated time.Time
	total   time.Duration
}

// add changes the number of busy workers by n, which may be negative.
func (c *busyClock) add(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.advance()
	c.active += n
}

func (c *busyClock) elapsed() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.advance()
	return c.total
}

// advance brings the total up to date. The caller must hold c.mu.
func (c *busyClock) advance() {
	now := time.Now()
	c.total += now.Sub(c.updated) * time.Duration(min(c.active, c.workers)) / time.Duration(c.workers)
	c.updated = now
}
