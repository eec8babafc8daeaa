package node

import (
	"context"
	"sync"
	"time"

	"github.com/assay-vision/assay/internal/teach/learn"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
)

// distributeInterval is how soon a node that was off receives the versions that were learned meanwhile.
const distributeInterval = 3 * time.Second

func (n *Node) newLearner(images learn.Images) *learn.Service {
	deps := learn.Deps{
		Node:      n.cfg.Name(),
		ModelsDir: n.cfg.Models.Dir,
		NoRead:    n.noReadTexts,
		Results:   n.store,
		Images:    images,
		Catalog:   n.catalog,
		Models:    n.models,
		Worker:    worker.Runner{Config: TeachConfig(n.cfg)},
		Log:       n.log,
	}
	if n.peers != nil {
		deps.Peers = n.peers
	}
	return learn.New(deps)
}

// startLearnerTasks starts the goroutines that watch for contradicted training images and copy learned versions to
// other nodes, until ctx ends.
func (n *Node) startLearnerTasks(ctx context.Context, work *sync.WaitGroup) {
	work.Go(func() { n.learner.WatchContradictions(ctx) })
	if n.peers != nil {
		work.Go(
			func() {
				n.runEvery(ctx, distributeInterval, "a learned version is not on every node", n.learner.Distribute)
			},
		)
	}
}
