package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/assay-vision/assay/inspection/atomicfile"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/server/api"
)

const takeoverPending = "this node was restored from a backup, so it connects to no camera, I/O module, consumer or " +
	"bucket yet, and its keys and accounts may only read and inspect: once the old node has stopped, confirm the " +
	"takeover on the page or with 'assay takeover'"

// Takeover is an admin's confirmation that a restored node replaces the node whose backup it has. While the takeover is
// pending, the old node may still be running, so the restored node must leave the plant's devices alone. See ADR 0064.
//
// A Takeover is safe for concurrent use.
type Takeover struct {
	dataDir    string
	confirming sync.Mutex
	confirmed  chan struct{}
}

// OpenTakeover reads from a data directory whether a takeover is pending. A node that was never restored counts as
// confirmed.
func OpenTakeover(dataDir string) (*Takeover, error) {
	t := &Takeover{dataDir: dataDir, confirmed: make(chan struct{})}
	_, err := os.Lstat(filepath.Join(dataDir, datadir.TakeoverFile))
	if errors.Is(err, fs.ErrNotExist) {
		close(t.confirmed)
		return t, nil
	}
	return t, err
}

// Confirmed returns a channel that is closed once the takeover is confirmed.
func (t *Takeover) Confirmed() <-chan struct{} { return t.confirmed }

// Pending reports whether the node is still waiting for the confirmation.
func (t *Takeover) Pending() bool {
	select {
	case <-t.confirmed:
		return false
	default:
		return true
	}
}

// Problem returns a message with a remedy while the takeover is pending, and otherwise "".
func (t *Takeover) Problem() string {
	if t.Pending() {
		return takeoverPending
	}
	return ""
}

// Wait blocks until the takeover is confirmed or ctx ends, and reports whether the takeover is confirmed.
func (t *Takeover) Wait(ctx context.Context) bool {
	select {
	case <-t.confirmed:
	case <-ctx.Done():
	}
	return !t.Pending()
}

// Delay returns a copy of f whose background work starts only after the takeover. Its API is available at once.
func (t *Takeover) Delay(f api.Feature) api.Feature {
	run := f.Run
	f.Run = func(ctx context.Context) {
		if t.Wait(ctx) {
			run(ctx)
		}
	}
	return f
}

// confirm ends the wait. It first removes the marker file durably, so that a line that has started is not stopped again
// by the next power cut.
func (t *Takeover) confirm() (wasPending bool, _ error) {
	t.confirming.Lock()
	defer t.confirming.Unlock()
	if !t.Pending() {
		return false, nil
	}
	err := os.Remove(filepath.Join(t.dataDir, datadir.TakeoverFile))
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = atomicfile.SyncDir(t.dataDir)
	}
	if err != nil {
		return true, fmt.Errorf("the takeover cannot be saved: %w: check the data disk", datadir.Classify(err))
	}
	close(t.confirmed)
	return true, nil
}
