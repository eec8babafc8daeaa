package node

import (
	"context"
	"time"
)

// everySecond does something until ctx ends, and logs as an error when it begins to fail. Recipes state the time of a
// part in seconds.
func (n *Node) everySecond(ctx context.Context, failure string, do func(context.Context) error) {
	tick := time.NewTicker(time.Second)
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

// closeParts closes parts whose time is over. Those of the time when no node ran are among the first.
func (n *Node) closeParts(ctx context.Context) error {
	_, err := n.store.CloseParts(ctx)
	return err
}
