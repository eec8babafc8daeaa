package node

import (
	"slices"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/optimize"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/worker"
)

// variantRunner implements replay.Variants.
type variantRunner struct {
	*inference.Engine
	node *Node
}

func (r variantRunner) CanRun(v replay.Variant) (here, elsewhere bool) {
	runs := func(d inspection.DeviceStatus) bool { return d.ID == backend.CPU && v.RunsOn(d.Device) }
	for _, m := range (clusterView{r.node}).Members() {
		elsewhere = elsewhere || m.Name != r.node.cfg.Name() && slices.ContainsFunc(m.Devices, runs)
	}
	return v.RunsOn(r.node.cpu()), elsewhere
}

// cpu returns this node's processor, which the engine always lists.
func (n *Node) cpu() inspection.Device {
	all := n.engine.Devices()
	return all[slices.IndexFunc(all, func(d inspection.DeviceStatus) bool { return d.ID == backend.CPU })].Device
}

func (n *Node) newOptimizer(sets *testset.Service, learner *teach.Service) *optimize.Service {
	return optimize.New(optimize.Deps{
		Catalog:    n.catalog,
		Models:     n.models.Repository(),
		Sets:       sets,
		Worker:     worker.Runner{Config: TeachConfig(n.cfg)},
		CPU:        n.cpu,
		AddVersion: learner.AddNextVersion,
	})
}
