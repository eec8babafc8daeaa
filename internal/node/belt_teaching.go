package node

import (
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/beltteach"
)

func (n *Node) newBeltTeaching(learner *teach.Service, sets *testset.Service) *beltteach.Service {
	return beltteach.New(beltteach.Deps{
		Engine:      n.engine,
		Catalog:     n.catalog,
		Learner:     learner,
		Sets:        sets,
		Models:      n.models.Repository(),
		RemoveModel: n.versions.RemoveModel,
		Log:         n.log,
	})
}
