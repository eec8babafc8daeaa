package agent

import (
	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/belt"
)

const triggerOverBelt = "the product has a belt, which needs a camera that runs freely: remove the camera's trigger"

// partsOf returns the source that yields one image for each part. That is the runner itself, unless its camera runs freely
// and so may watch a belt.
func (r *runner) partsOf(s *camera.Stream) camera.Source {
	if !r.traits.freeRunning {
		return r
	}
	var logged uint64
	return belt.NewSource(r, s, belt.Config{Live: r.traits.live, OnPeriod: func(p inspection.UnobservedPeriod) {
		if p.Key.Seq != logged {
			logged = p.Key.Seq
			r.log.Warn("parts may pass unseen", "reason", p.Reason, "detail", p.Detail)
		}
	}})
}

// hasTriggerOverBelt reports whether the camera cannot serve its product. The node judges none of its frames then.
func (r *runner) hasTriggerOverBelt() bool {
	s := r.stream.Load()
	if s == nil || !r.traits.live || r.traits.freeRunning {
		return false
	}
	_, b := s.Belt("")
	return b != nil
}
