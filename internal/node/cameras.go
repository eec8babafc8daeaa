package node

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/cameras"
	"github.com/assay-vision/assay/internal/store"
)

func (n *Node) openCameras(ctx context.Context) error {
	offsets, err := n.store.ClockOffsets(ctx)
	if err != nil {
		return err
	}
	n.cameras = cameras.NewRegistry(n.sharedStations, time.Now)
	n.cameras.LoadOffsets(offsets)
	return nil
}

// syncClockOffsets keeps saving how far each camera's clock differs from the node's clock, until ctx ends. The node
// needs these offsets to detect stale images after a restart. It also loads the offsets that other nodes have saved.
func (n *Node) syncClockOffsets(ctx context.Context) {
	load := func(ctx context.Context) error {
		offsets, err := n.store.ClockOffsets(ctx)
		n.cameras.LoadOffsets(offsets)
		return err
	}
	loadChanged := n.whenChanged(store.TopicClockOffsets, load)
	n.runEverySecond(ctx, "the clock offsets of cameras are not saved", func(ctx context.Context) error {
		if unsaved := n.cameras.UnsavedOffsets(); len(unsaved) > 0 {
			if err := n.store.SaveClockOffsets(ctx, unsaved); err != nil {
				return err
			}
			return load(ctx)
		}
		if n.journal == nil {
			return nil
		}
		return loadChanged(ctx)
	})
}

// cameraWarnings returns warnings about cameras and code readers that may make results unreliable.
func (n *Node) cameraWarnings(ctx context.Context) []inspection.Problem {
	serials, err := n.store.SerialWarnings(ctx)
	// Do not report an unreachable database (ErrNotReady) here, because it already has its own warning.
	if err != nil && !errors.Is(err, inspection.ErrNotReady) {
		serials = []inspection.Problem{inspection.Problemf("STATUS_INCOMPLETE", "%v", err)}
	}
	return slices.Concat(n.cameras.Warnings(), n.recipeMismatchWarnings(), serials)
}
