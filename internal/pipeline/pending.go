package pipeline

import (
	"context"
	"errors"
	"fmt"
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
	mu           sync.Mutex
	bySerial     map[stationSerial][]pendingFrame
	unidentified []*inFlightFrame // they await their serial, so each may show any part
}

type stationSerial struct{ line, station, serial string }

type pendingFrame struct {
	key      inspection.FrameKey
	received time.Time // its last delivery
}

// update removes a frame, and lists it again if it is still pending.
func (p *pendingFrames) update(f *inspection.Frame, received time.Time, pending bool) {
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
		frames = append(frames[max(0, len(frames)-maxPendingFrames+1):], pendingFrame{f.Key, received})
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

func (p *pendingFrames) addUnidentified(f *inFlightFrame) {
	f.identified = make(chan struct{})
	p.mu.Lock()
	defer p.mu.Unlock()
	p.unidentified = append(p.unidentified, f)
}

// removeUnidentified may be called for any frame, and twice.
func (p *pendingFrames) removeUnidentified(f *inFlightFrame) {
	if f.identified == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.unidentified, f); i >= 0 {
		p.unidentified = slices.Delete(p.unidentified, i, i+1)
		close(f.identified)
	}
}

// awaitIdentified waits for the codes of the frames that a station has in flight now. Later frames do not delay it.
func (p *pendingFrames) awaitIdentified(ctx context.Context, line, station string) error {
	p.mu.Lock()
	frames := slices.Clone(p.unidentified)
	p.mu.Unlock()
	for _, f := range frames {
		if key := &f.job.Frame.Key; key.Line != line || key.Station != station {
			continue
		}
		select {
		case <-f.identified:
		case <-ctx.Done():
			return fmt.Errorf("wait for the code in frame %s: %w", f.job.Frame.Key, context.Cause(ctx))
		}
	}
	return nil
}

// Unrecorded returns when the node last received a frame of a serial that the record lacks, by the monotonic clock.
// It returns the zero time if there is none. Such a frame is being judged, or its commit failed.
//
// It first waits for the station's frames whose serial has yet to be read from their image.
func (c *Coordinator) Unrecorded(ctx context.Context, line, station, serial string) (received time.Time, err error) {
	if err := c.pending.awaitIdentified(ctx, line, station); err != nil {
		return time.Time{}, err
	}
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
