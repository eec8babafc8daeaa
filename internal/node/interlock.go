package node

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/pipeline"
)

// resendTimeout is how long a camera has to resend an unrecorded frame. A run that starts later is valid without it.
const resendTimeout = 30 * time.Second

// checkInterlock is the node's interlock, which all protocols ask. It may be handed to a component before its sources
// are open, but it must not be called until they are.
func (n *Node) checkInterlock(ctx context.Context, q interlock.Question) (interlock.Decision, error) {
	sources := interlock.Sources{
		Record:   n.store.InterlockFacts,
		Frames:   n.pendingFrames,
		Requests: n.stations.PendingRequests,
	}
	return sources.Check(ctx, q)
}

// pendingFrames is the interlock's source for the frames of a serial that a node has received but not yet recorded.
// It does not apply to the run of a request, because an armed station counts the frames of each request itself.
func (n *Node) pendingFrames(ctx context.Context, q interlock.Question) (interlock.Pending, error) {
	if q.Serial == "" || q.RunID != "" {
		return interlock.NothingPending, nil
	}
	received, err := n.unrecorded(ctx, q.Line, q.Station, q.Serial)
	if err != nil {
		return nil, err
	}
	if received.IsZero() {
		return interlock.NothingPending, nil
	}
	return func(run *trace.Run) interlock.Fact {
		taken, _ := run.Order.StartTimes()
		resentBy := n.store.CaptureTime(inspection.Capture{Received: received}).Latest.Add(resendTimeout)
		return interlock.ObjectsIf(taken < resentBy)
	}, nil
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
