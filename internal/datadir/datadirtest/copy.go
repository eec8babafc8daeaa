// Package datadirtest helps tests of restored data directories.
package datadirtest

import (
	"bytes"
	"context"
	"crypto/rand"
	"os"
	"path/filepath"

	"github.com/assay-vision/assay/internal/datadir"
)

// Copy backs up a data directory, and restores it into another.
func Copy(ctx context.Context, from, to string) error {
	var backup bytes.Buffer
	o := datadir.BackupOptions{Snapshot: filepath.Join(os.TempDir(), "assay-"+rand.Text())}
	if err := datadir.Backup(ctx, from, &backup, o); err != nil {
		return err
	}
	return datadir.Restore(ctx, &backup, to, func() error { return nil })
}
