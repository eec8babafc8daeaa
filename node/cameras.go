package node

import (
	"context"
	"time"

	"github.com/assay-vision/assay/server/cameras"
)

func (n *Node) openCameras(ctx context.Context) error {
	offsets, err := n.store.ClockOffsets(ctx)
	if err != nil {
		return err
	}
	n.cameras = cameras.NewRegistry(n.cfg.Parts.SharedStations, time.Now)
	n.cameras.LoadOffsets(offsets)
	return nil
}

// saveClockOffsets keeps what was learned of the cameras' clocks, so that an old image is known as one after a restart.
func (n *Node) saveClockOffsets(ctx context.Context) error {
	unsaved := n.cameras.UnsavedOffsets()
	if len(unsaved) == 0 {
		return nil
	}
	if err := n.store.SaveClockOffsets(ctx, unsaved); err != nil {
		return err
	}
	n.cameras.LoadOffsets(unsaved)
	return nil
}

// cameraWarnings names cameras and code readers that put parts in doubt.
func (n *Node) cameraWarnings(ctx context.Context) []string {
	serials, err := n.store.SerialWarnings(ctx)
	if err != nil {
		serials = []string{err.Error()}
	}
	return append(n.cameras.Warnings(), serials...)
}
