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

// resendTimeout is how long a camera is given to resend a frame that could not be recorded. Until that frame is
// recorded, its part is refused, unless the part is inspected again at least resendTimeout after the frame arrived.
const resendTimeout = 30 * time.Second

// checkInterlock decides whether a part may pass. All protocols share this one implementation. Components may be given
// the function during startup, but must not call it until the store, the pipeline and the stations are open.
func (n *Node) checkInterlock(ctx context.Context, q interlock.Question) (interlock.Decision, error) {
	sources := interlock.Sources{
		Record:   n.store.InterlockFacts,
		Frames:   n.pendingFrames,
		Requests: n.stations.PendingRequests,
	}
	return sources.Check(ctx, q)
}

// pendingFrames returns a check that refuses a part while one of its frames has been received but not yet recorded. A
// question with a RunID needs no such check, because the station itself tracks that run's frames.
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
		return interlock.RefuseIf(taken < resentBy)
	}, nil
}

var errStillReading = fmt.Errorf("%w: a code at this station is still being read: ask again", inspection.ErrNotReady)

// unrecorded returns when the newest unrecorded frame with this serial was received, on any node. It returns the zero
// time if all such frames are recorded. It asks the nodes concurrently, so that frames that arrive in the meantime do
// not prolong the wait.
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

// peersMayReadSerials reports whether another node might be reading a serial number from one of the station's images.
// It is conservative and considers every recipe, because a frame may name any recipe and may come from a camera that
// this node does not know of yet.
func (n *Node) peersMayReadSerials(line, station string) bool {
	if holder, _ := n.stations.Holder(line, station); n.peers == nil || holder.Confirmed {
		return false
	}
	return n.catalog.ReadsSerials()
}
