package node

import (
	"runtime"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/capacity"
)

func (n *Node) newCapacityMeter() *capacity.Meter {
	return capacity.NewMeter(min(runtime.NumCPU(), runtime.GOMAXPROCS(0)), n.supplyFor)
}

// supplyFor asks the engine what a frame costs, and the router which nodes could share that work.
func (n *Node) supplyFor(job inspection.Job) capacity.Supply {
	local := n.engine.Forecast(job)
	s := capacity.Supply{Each: local.Each, Nodes: 1, Speed: 1}
	if n.router != nil && local.Each > 0 {
		s.Nodes, s.Speed, s.Busy = n.router.Supply(job, local, n.engine.Load())
	}
	return s
}

func capacityWarnings(stations []capacity.Station) (warnings []string) {
	for _, s := range stations {
		if w := s.Warning(); w != "" {
			warnings = append(warnings, w)
		}
	}
	return warnings
}
