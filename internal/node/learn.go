package node

import (
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach/learn"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
)

func (n *Node) newLearner(images testset.Images) *learn.Service {
	deps := learn.Deps{
		Node:      n.cfg.Name(),
		ModelsDir: n.cfg.Models.Dir,
		NoRead:    n.noReadTexts,
		Results:   learn.SQLStore{Store: n.store},
		Images:    images,
		TestSets:  n.testSets,
		Replays:   n.replays,
		Catalog:   n.catalog,
		Models:    n.models.Repository(),
		Versions:  n.versions,
		Worker:    worker.Runner{Config: TeachConfig(n.cfg)},
		Log:       n.log,
	}
	return learn.New(deps)
}
