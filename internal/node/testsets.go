package node

import (
	"context"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/store/images"
)

func (n *Node) testSetStore() testset.SQLStore {
	return testset.SQLStore{Store: n.store, Keeper: &n.testSetKeeper}
}

func (n *Node) startTestSetTasks(ctx context.Context, work *sync.WaitGroup) {
	work.Go(func() {
		n.runEvery(ctx, 5*time.Second, "images cannot be copied into test sets", n.testSets.CopyImages)
	})
	work.Go(func() {
		n.runEvery(
			ctx,
			10*time.Minute,
			"images that no test set needs stay in the database",
			n.testSetStore().SweepTestImages,
		)
	})
}

// copyTestImages is images.Config.BeforeEviction. Retention starts before n.testSets exists. An error does not stop the
// eviction, because the line needs the space; the item then names its image as missing.
func (n *Node) copyTestImages(ctx context.Context, from *images.Store, ids []inspection.ResultID) {
	if err := testset.New(n.testSetStore(), from).CopyImagesOf(ctx, ids); err != nil && ctx.Err() == nil {
		n.log.Error("images are evicted before a test set has its copy", "error", err)
	}
}
