package node

import (
	"context"
	"time"

	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/store"
)

// runEverySecond calls `do` once a second until ctx ends. If several calls in a row fail, only the first error is
// logged.
func (n *Node) runEverySecond(ctx context.Context, failure string, do func(context.Context) error) {
	syncutil.Repeat(ctx, time.Second, n.log, failure, do)
}

// rereadEvery is how often whenChanged rereads data even though no change was reported. This lets a node recover from
// silent failures.
const rereadEvery = time.Minute

// whenChanged wraps `read` to avoid needless database queries. The wrapper skips the call if the data named by topic is
// unchanged since the last successful read. The wrapper is not safe for concurrent use.
func (n *Node) whenChanged(topic store.Topic, read func(context.Context) error) func(context.Context) error {
	var known string
	var readAt time.Time
	return func(ctx context.Context) error {
		version := n.store.Version(topic)
		if version != "" && version == known && time.Since(readAt) < rereadEvery {
			return nil
		}
		known = ""
		if err := read(ctx); err != nil {
			return err
		}
		known = version
		readAt = time.Now()
		return nil
	}
}

// closeParts ends the runs of parts whose remaining frames have not arrived in time. This includes parts that timed out
// while no node was running.
func (n *Node) closeParts(ctx context.Context) error {
	_, err := n.store.CloseRuns(ctx)
	return err
}
