package node

import (
	"context"
	"time"
)

// runEverySecond calls do once a second until ctx ends, and logs the first of consecutive errors.
func (n *Node) runEverySecond(ctx context.Context, failure string, do func(context.Context) error) {
	n.runEvery(ctx, time.Second, failure, do)
}

func (n *Node) runEvery(ctx context.Context, interval time.Duration, failure string, do func(context.Context) error) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	failing := false
	for {
		err := do(ctx)
		if ctx.Err() != nil {
			return
		}
		if err != nil && !failing {
			n.log.Error(failure, "error", err)
		}
		failing = err != nil
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// closeParts closes timed-out parts, including those that timed out while no node ran.
func (n *Node) closeParts(ctx context.Context) error {
	_, err := n.store.CloseParts(ctx)
	return err
}
