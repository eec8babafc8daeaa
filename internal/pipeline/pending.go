package pipeline

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// maxPendingSerials and maxPendingFrames bound pendingFrames. A node that cannot record for so long answers the
	// interlock with an error anyway.
	maxPendingSerials = 1 << 16
	maxPendingFrames  = 64
)

// pendingFrames lists, by serial, the frames that the node has received and not yet confirmed to their cameras.
type pendingFrames struct {
	mu       sync.Mutex
	bySerial map[stationSerial][]pendingFrame
}

type stationSerial struct{ line, station, serial string }

type pendingFrame struct {
	key      inspection.FrameKey
	received time.Time // its last delivery
}

// update removes a frame, and lists it again if it is still pending.
func (p *pendingFrames) update(job *inspection.Job, pending bool) {
	f := &job.Frame
	if f.Serial == "" || f.Simulated {
		return
	}
	at := stationSerial{f.Key.Line, f.Key.Station, f.Serial}
	p.mu.Lock()
	defer p.mu.Unlock()
	frames := slices.DeleteFunc(p.bySerial[at], func(known pendingFrame) bool {
		return known.key == f.Key
	})
	if pending {
		frames = append(frames[max(0, len(frames)-maxPendingFrames+1):], pendingFrame{f.Key, job.Received})
	}
	delete(p.bySerial, at)
	if len(frames) == 0 {
		return
	}
	if len(p.bySerial) >= maxPendingSerials {
		for evicted := range p.bySerial {
			delete(p.bySerial, evicted)
			break
		}
	}
	p.bySerial[at] = frames
}

// Unrecorded returns when the node last received a frame of a serial that the record lacks, by the monotonic clock.
// It returns the zero time if there is none. Such a frame is being judged, or its commit failed.
func (c *Coordinator) Unrecorded(ctx context.Context, line, station, serial string) (received time.Time, err error) {
	c.pending.mu.Lock()
	frames := slices.Clone(c.pending.bySerial[stationSerial{line, station, serial}])
	c.pending.mu.Unlock()
	for _, f := range slices.Backward(frames) {
		// It may have been recorded after its answer, or by another node.
		_, err := c.store.Lookup(ctx, f.key)
		if errors.Is(err, inspection.ErrNotFound) {
			return f.received, nil
		}
		if err != nil {
			return time.Time{}, err
		}
	}
	return time.Time{}, nil
}
