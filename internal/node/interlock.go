package node

import (
	"context"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/api"
)

// resendTime is how long a camera is given to send an unrecorded frame again. After it, a new run counts without it.
const resendTime = 30 * time.Second

// receivedParts lets the interlock know of frames that the node has received and the store lacks.
type receivedParts struct {
	api.Parts
	node *Node
}

// LatestRun puts a run in doubt while a frame of its serial is not recorded.
func (p receivedParts) LatestRun(ctx context.Context, line, station, serial string) (inspection.Part, error) {
	// This comes first: a frame that is recorded between the two reads must be in one of them.
	received, err := p.node.pipeline.Unrecorded(ctx, line, station, serial)
	if err != nil {
		return inspection.Part{}, err
	}
	run, err := p.Parts.LatestRun(ctx, line, station, serial)
	if err != nil || received.IsZero() || run.InDoubt != "" {
		return run, err
	}
	taken, _ := run.Order.StartTimes()
	if taken < p.node.store.CaptureTime(inspection.Capture{Received: received}).Latest.Add(resendTime) {
		run.InDoubt = "an image of the part is not recorded yet: ask again, and if its camera is gone, " +
			"measure the part again in a minute"
	}
	return run, nil
}
