package node

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/store/datadir"
)

// Backup copies the data directory into a new or empty directory. The node may run meanwhile.
func Backup(ctx context.Context, cfg config.Config, to string) error {
	if err := datadir.Copy(ctx, cfg.Node.DataDir, to); err != nil {
		return fmt.Errorf("back up node.data_dir: %w", err)
	}
	return nil
}

// Restore copies a backup into the data directory, which must be new or empty. The interlock then holds all earlier
// parts.
func Restore(ctx context.Context, cfg config.Config, from string) error {
	if err := datadir.Copy(ctx, from, cfg.Node.DataDir); err != nil {
		return fmt.Errorf("restore node.data_dir: %w", err)
	}
	return nil
}
