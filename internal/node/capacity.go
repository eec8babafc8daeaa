package node

import (
	"fmt"
	"math"
	"runtime"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/capacity"
)

// usableCores returns the number of CPU cores that the process may use.
func usableCores() int { return min(runtime.NumCPU(), runtime.GOMAXPROCS(0)) }

func (n *Node) newCapacityMeter() *capacity.Meter {
	return capacity.NewMeter(usableCores(), func(job inspection.Job) capacity.Supply {
		s := n.supplyFor(job)
		s.Credits = n.creditsFor(job)
		return s
	})
}

// supplyFor returns the computing capacity available for frames like job. The inference engine estimates the time per
// frame, and the router says which nodes could share the work.
func (n *Node) supplyFor(job inspection.Job) capacity.Supply {
	local := n.engine.Forecast(job)
	s := capacity.Supply{Each: local.Each, Nodes: 1, Speed: 1}
	if n.router != nil && local.Each > 0 {
		shared := n.router.Supply(job, local, n.engine.Load())
		s.Nodes = shared.Nodes
		s.Speed = shared.Speed
		s.Busy = shared.Busy
		s.Peers = shared.Peers
		s.LimitingLinks = shared.LimitingLinks
	}
	return s
}

func capacityWarnings(stations []capacity.Station) (warnings []inspection.Problem) {
	for _, s := range stations {
		if w := s.Warning(); !w.IsZero() {
			warnings = append(warnings, w)
		}
	}
	return warnings
}

// excessWarnings names each line that loses frames because it asks for more than its share of a device.
func excessWarnings(node string, excesses []inspection.Excess) (warnings []inspection.Problem) {
	for _, e := range excesses {
		warnings = append(warnings, inspection.Problemf("LINE_EXCEEDS_SHARE",
			"%s, so its other frames are late; lower that line's rate, use a smaller model, or add another node", e).
			With("production_line", e.Line).
			With("node", node).
			With("device", e.Device).
			With("asks", fmt.Sprintf("%.1f", e.Asks)).
			With("gets", fmt.Sprintf("%.1f", e.Gets)).
			With("percent", math.Round(100*e.Part)))
	}
	return warnings
}

// imageQueueBytes returns the size of the queue of images waiting to be written to disk. The size is half of inFlight,
// but at least 64 MiB and at most 128 MiB. A larger queue lets the node postpone the writes during a longer burst of
// frames.
func imageQueueBytes(inFlight int64) int64 { return min(max(inFlight/2, 64<<20), 128<<20) }
