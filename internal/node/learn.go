package node

import (
	"github.com/assay-vision/assay/internal/teach/learn"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
)

func (n *Node) newLearner(images learn.Images) *learn.Service {
	deps := learn.Deps{
		Node:      n.cfg.Name(),
		ModelsDir: n.cfg.Models.Dir,
		NoRead:    n.noReadTexts,
		Results:   n.store,
		Images:    images,
		Catalog:   n.catalog,
		Models:    n.models.Repository(),
		Versions:  n.versions,
		Worker:    worker.Runner{Config: TeachConfig(n.cfg)},
		Log:       n.log,
	}
	return learn.New(deps)
}
