package node

import (
	"context"
	"time"

	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/store"
)

const (
	// revisionsDir, in the data directory, holds the node's copy of the plant's configuration.
	revisionsDir = "revisions"
	// followEvery is how often a node looks whether its heartbeat has seen a change that another node made.
	followEvery = 250 * time.Millisecond
)

// followRevisions keeps the node's configuration that of the shared database until ctx ends.
func (n *Node) followRevisions(ctx context.Context) {
	const failure = "changes of recipes, models and settings do not reach this node: the last known ones stay in effect"
	syncutil.Repeat(ctx, followEvery, n.log, failure, n.whenChanged(store.TopicConfig, n.plant.Sync))
}
