package delivery

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/store"
)

const (
	// leaseDuration bounds the failover time when the lease holder dies, hangs or loses the database.
	leaseDuration = 10 * time.Second
	// yieldAfter is how long a node keeps the lease while the receiver fails, in units of Subscription.Pause. Another
	// node then tries, because the fault may be in this node's network.
	yieldAfter = 30
)

// settingsDigest is a digest of what must be the same on all nodes, because they share the cursor.
func (r receiver) settingsDigest() string {
	f := r.Filter
	text := fmt.Sprintf(
		"%q %v",
		[]string{r.target, f.Line, f.Station, f.Lot, f.WorkOrder, f.Product, f.Recipe},
		f.Verdicts,
	)
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(text)))
}

// runWithRetries delivers new parts and retries dead letters until ctx ends.
func (c *consumer) runWithRetries(ctx context.Context) {
	var retrying sync.WaitGroup
	if c.sender != nil && !c.isAlarmConsumer {
		retrying.Go(func() { c.retryDeadLetters(ctx) })
	}
	c.run(ctx)
	retrying.Wait()
}

// competeForLease tries to acquire the consumer's lease, and delivers while it holds it, until ctx ends.
func (c *consumer) competeForLease(ctx context.Context) {
	for failing := false; ctx.Err() == nil; syncutil.Sleep(ctx, saveInterval) {
		requestedAt := time.Now()
		state, lease, err := c.store.AcquireConsumer(ctx, c.Name, c.settingsDigest(), leaseDuration)
		if err != nil && !failing && ctx.Err() == nil {
			c.log.Warn("a consumer's lease cannot be read; retrying", "error", err)
		}
		if failing = err != nil; failing {
			continue
		}
		c.mu.Lock()
		c.progress = state
		c.failedAt = time.Time{}
		c.mismatchedHolder = ""
		if lease.Settings != c.settingsDigest() {
			c.mismatchedHolder = lease.Holder
		}
		c.mu.Unlock()
		if !lease.Held {
			continue
		}
		c.log.Info("this node notifies a consumer now")
		c.holdLease(ctx, &lease, requestedAt)
		if c.shouldYield() {
			syncutil.Sleep(ctx, 2*saveInterval) // let another node acquire it first
		}
	}
}

// holdLease delivers and renews the lease until it is lost or given up. Each renewal saves the cursor.
func (c *consumer) holdLease(ctx context.Context, lease *store.ConsumerLease, requestedAt time.Time) {
	leaseCtx, end := context.WithCancel(ctx)
	expiry := time.AfterFunc(leaseDuration-time.Since(requestedAt), end) // also while a renewal hangs
	defer expiry.Stop()
	var delivering sync.WaitGroup
	delivering.Go(func() { c.runWithRetries(leaseCtx) })
	var err error
	for err == nil && !c.shouldYield() {
		if syncutil.Sleep(leaseCtx, saveInterval); leaseCtx.Err() != nil {
			break
		}
		requestedAt = time.Now()
		if err = c.store.RenewConsumer(leaseCtx, c.state(), lease, leaseDuration); err == nil {
			expiry.Reset(leaseDuration - time.Since(requestedAt))
		}
	}
	end()
	delivering.Wait()
	if err == nil || errors.Is(err, context.Canceled) {
		release, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaseDuration)
		defer cancel()
		err = c.store.RenewConsumer(release, c.state(), lease, 0)
	}
	if err != nil {
		c.log.Info(
			"a consumer's lease has ended: delivery resumes from the saved cursor, so some parts may be sent twice",
			"error",
			err,
		)
	}
}

func (c *consumer) shouldYield() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.failedAt.IsZero() && time.Since(c.failedAt) > yieldAfter*c.retryPause()
}

// settingsWarnings names a lease holder that has another configuration under this consumer's name.
func (c *consumer) settingsWarnings() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mismatchedHolder == "" {
		return nil
	}
	return []string{
		fmt.Sprintf(
			"%s %s has another destination or filter on node %s, which notifies it now, so this node's are not used: "+
				"configure it alike on all nodes, or give each its own name",
			c.kind,
			c.Name,
			c.mismatchedHolder,
		),
	}
}
