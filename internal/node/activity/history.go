// Package activity keeps the last ten minutes of a node's work in memory, and collects the histories of all nodes for
// the console's charts. It uses neither the database nor gossip, so it causes no traffic while nobody watches.
package activity

import (
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/assay-vision/assay/inference"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	resolution = time.Second
	retention  = 10 * time.Minute
)

// Totals is one reading of a node's counters.
type Totals struct {
	inference.Usage
	// JudgedBy counts the frames of this node's cameras by the name of the node that judged them.
	JudgedBy map[string]uint64
}

// history records by how much a node's counters grow in each second.
type history struct {
	node    string
	read    func() Totals
	started time.Time

	mu        sync.Mutex
	intervals []*assayv1.ActivityInterval // oldest first; an interval is never modified, so answers can share it
}

// now returns the start time plus the monotonic time since then, so that setting the clock does not tear the history.
func (h *history) now() time.Time { return h.started.Add(time.Since(h.started)) }

// run records intervals until ctx ends.
func (h *history) run(ctx context.Context) {
	tick := time.NewTicker(resolution)
	defer tick.Stop()
	before := h.read()
	start := h.now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		after := h.read()
		end := h.now()
		interval := h.difference(before, after)
		interval.End = timestamppb.New(end)
		interval.Seconds = float32(end.Sub(start).Seconds())
		h.mu.Lock()
		h.intervals = append(h.endedAfter(end.Add(-retention)), interval)
		h.mu.Unlock()
		before = after
		start = end
	}
}

func (h *history) difference(before, after Totals) *assayv1.ActivityInterval {
	d := &assayv1.ActivityInterval{
		Frames:           uint32(after.Frames - before.Frames),
		ProductionFrames: uint32(after.ProductionFrames - before.ProductionFrames),
		WaitSeconds:      float32((after.Wait - before.Wait).Seconds()),
		Batches:          uint32(after.Batches - before.Batches),
		Samples:          uint32(after.Samples - before.Samples),
		BusySeconds:      map[string]float32{},
		Forwarded:        map[string]uint32{},
		Kept:             uint32(after.JudgedBy[h.node] - before.JudgedBy[h.node]),
	}
	for device, busy := range after.Busy {
		d.BusySeconds[device] = float32((busy - before.Busy[device]).Seconds())
	}
	for device, lines := range after.BusyFor {
		for line, busy := range lines {
			if busy -= before.BusyFor[device][line]; busy > 0 {
				d.Lines = append(
					d.Lines,
					&assayv1.LineActivity{Line: line, Device: device, Seconds: float32(busy.Seconds())},
				)
			}
		}
	}
	for node, frames := range after.JudgedBy {
		if node != h.node && frames > before.JudgedBy[node] {
			d.Forwarded[node] = uint32(frames - before.JudgedBy[node])
		}
	}
	return d
}

// recent returns the intervals that ended within the given period before now.
func (h *history) recent(period time.Duration) *assayv1.NodeActivity {
	h.mu.Lock()
	defer h.mu.Unlock()
	now := h.now()
	return &assayv1.NodeActivity{
		Name:      h.node,
		Now:       timestamppb.New(now),
		Intervals: slices.Clone(h.endedAfter(now.Add(-period))),
	}
}

// endedAfter returns the intervals that ended after t. The caller must hold h.mu.
func (h *history) endedAfter(t time.Time) []*assayv1.ActivityInterval {
	for i, interval := range h.intervals {
		if interval.GetEnd().AsTime().After(t) {
			return h.intervals[i:]
		}
	}
	return nil
}
