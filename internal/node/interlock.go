package node

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/pipeline"
	"github.com/assay-vision/assay/internal/server/api"
)

// resendTimeout is how long a camera has to resend an unrecorded frame. A run that starts later is valid without it.
const resendTimeout = 30 * time.Second

// pipelineParts makes the interlock aware of frames that a node has received but not yet recorded.
type pipelineParts struct {
	api.Parts
	node *Node
}

// parts returns the recorded parts, with all that the node knows beyond the record. Every interlock must ask these.
func (n *Node) parts() pipelineParts { return pipelineParts{armedParts{n.store, n.stations}, n} }

// LatestRun puts a run in doubt while a frame of its serial is not recorded.
func (p pipelineParts) LatestRun(ctx context.Context, line, station, serial string) (inspection.Part, error) {
	// Read the pipeline before the store, so that a frame that is committed in between is seen by at least one read.
	received, err := p.node.unrecorded(ctx, line, station, serial)
	if err != nil {
		return inspection.Part{}, err
	}
	run, err := p.Parts.LatestRun(ctx, line, station, serial)
	if err != nil || received.IsZero() || run.InDoubt != "" {
		return run, err
	}
	taken, _ := run.Order.StartTimes()
	if taken < p.node.store.CaptureTime(inspection.Capture{Received: received}).Latest.Add(resendTimeout) {
		run.InDoubt = "an image of the part is not recorded yet: ask again, and if its camera is gone, " +
			"measure the part again in a minute"
	}
	return run, nil
}

var errStillReading = fmt.Errorf("%w: a code at this station is still being read: ask again", inspection.ErrNotReady)

// unrecorded is pipeline.Coordinator.Unrecorded for the cluster. All nodes are asked at once, so that a frame that
// arrives while one of them waits does not delay the answer.
func (n *Node) unrecorded(ctx context.Context, line, station, serial string) (time.Time, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, pipeline.IdentifyTimeout, errStillReading)
	defer cancel()
	var remote time.Time
	var remoteErr error
	var asking sync.WaitGroup
	if n.peersMayReadSerials(line, station) {
		asking.Go(func() { remote, remoteErr = n.peers.Unrecorded(ctx, line, station, serial) })
	}
	received, err := n.pipeline.Unrecorded(ctx, line, station, serial)
	asking.Wait()
	if remote.After(received) {
		received = remote
	}
	return received, cmp.Or(err, remoteErr)
}

// peersMayReadSerials reports whether another node may have a frame of a station that awaits its serial. A frame may
// name any recipe, and may come before its camera is registered.
func (n *Node) peersMayReadSerials(line, station string) bool {
	if holder, _ := n.stations.Holder(line, station); n.peers == nil || holder.Confirmed {
		return false
	}
	return n.catalog.ReadsSerials()
}
