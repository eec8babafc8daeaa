package node

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/cameras"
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

// saveClockOffsets persists the cameras' clock offsets, so that stale images are still detected after a restart.
func (n *Node) saveClockOffsets(ctx context.Context) error {
	unsaved := n.cameras.UnsavedOffsets()
	if len(unsaved) > 0 {
		if err := n.store.SaveClockOffsets(ctx, unsaved); err != nil {
			return err
		}
	} else if n.journal == nil { // else another node may have learned one
		return nil
	}
	offsets, err := n.store.ClockOffsets(ctx)
	n.cameras.LoadOffsets(offsets)
	return err
}

// cameraWarnings names cameras and code readers that put parts in doubt.
func (n *Node) cameraWarnings(ctx context.Context) []string {
	serials, err := n.store.SerialWarnings(ctx)
	if err != nil && !errors.Is(err, inspection.ErrNotReady) { // the journal warns of that
		serials = []string{err.Error()}
	}
	return slices.Concat(n.cameras.Warnings(), n.recipeMismatchWarnings(), serials)
}
