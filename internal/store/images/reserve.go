package images

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/atomicfile"
	"github.com/assay-vision/assay/internal/store/datadir"
)

// ballast is a file that reserves disk space. On a full disk the database cannot even record an eviction, so the
// ballast is deleted first.
type ballast struct {
	path string
	size int64

	mu   sync.Mutex
	held bool
}

// allocate creates the file if it is missing and enough space beyond reserve is free.
func (b *ballast) allocate(dir string, reserve int64) error {
	if b.isHeld() {
		return nil
	}
	if info, err := os.Stat(b.path); err != nil || info.Size() != b.size {
		free, err := datadir.FreeBytes(dir)
		if err != nil || free < 2*b.size+reserve { // retention frees that space, see bytesToFree
			return err
		}
		if err := atomicfile.Write(b.path, make([]byte, b.size), 0o640); err != nil {
			return err
		}
	}
	b.mu.Lock()
	b.held = true
	b.mu.Unlock()
	return nil
}

// isHeld reports whether the ballast exists. While it does not, only the database may use the free space.
func (b *ballast) isHeld() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.held
}

// release removes the file and reports whether that freed space.
func (b *ballast) release() bool {
	b.mu.Lock()
	b.held = false
	b.mu.Unlock()
	return os.Remove(b.path) == nil
}

// mark updates image states, and releases the ballast if the disk is too full for that.
func (im *Store) mark(ctx context.Context, marks []StateChange) error {
	err := im.index.ChangeStates(ctx, marks)
	if errors.Is(err, inspection.ErrDiskFull) && im.ballast.release() {
		im.log.Warn(
			"the data disk is full: the ballast file was removed so that images can be evicted; free disk space",
			"bytes",
			im.ballast.size,
		)
		im.triggerRetention()
		err = im.index.ChangeStates(ctx, marks)
	}
	return err
}

// restoreBallast makes the ballast again when there is space for it.
func (im *Store) restoreBallast() {
	if err := im.ballast.allocate(im.dir, im.cfg.MinFree); err != nil {
		im.log.Warn("the ballast could not be written", "file", im.ballast.path, "error", err)
	}
}

func newBallast(dataDir string, size int64) *ballast {
	return &ballast{path: filepath.Join(dataDir, datadir.ReserveFile), size: size}
}
