package node

import (
	"context"
	"time"
)

const (
	// revisionsDir, in the data directory, holds the node's copy of the plant's configuration.
	revisionsDir = "revisions"
	// followEvery is how soon a node learns of a change that another node made.
	followEvery = 500 * time.Millisecond
)

// followRevisions keeps the node's configuration that of the shared database until ctx ends.
func (n *Node) followRevisions(ctx context.Context) {
	const failure = "changes of recipes, models and settings do not reach this node: the last known ones stay in effect"
	n.runEvery(ctx, followEvery, failure, n.plant.Sync)
}
