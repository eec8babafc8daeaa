package node

import (
	"cmp"
	"context"
	"runtime"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/quality/testset"
)

func (n *Node) newReplays(images testset.Images) *replay.Service {
	return replay.New(replay.Deps{
		Node:     n.cfg.Name(),
		Store:    replay.SQLStore{Store: n.store},
		Catalog:  n.catalog,
		TestSets: n.testSets,
		ResultImage: func(ctx context.Context, id inspection.ResultID) (inspection.Image, error) {
			return testset.ReadImage(ctx, images, id)
		},
		Engine:  n.engine,
		Threads: cmp.Or(n.cfg.Inference.Threads, runtime.GOMAXPROCS(0)),
		Models:  n.models.Repository(),
		Tap:     &n.liveFrames,
		Log:     n.log,
	})
}
