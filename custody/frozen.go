package custody

import (
	"context"
	"fmt"
	"sync"

	"github.com/assay-vision/assay/inspection"
)

// frozen knows cameras that were frozen before the desk was opened. The engine remembers what it has seen, and it has
// seen nothing yet.
type frozen struct {
	store Store

	mu     sync.Mutex
	before map[camera]string // XXH128 of the last picture that was recorded; empty: another one has come since
}

// repeats reports whether a picture is the camera's last one from before the desk was opened, and no other has come
// since.
func (z *frozen) repeats(ctx context.Context, key inspection.FrameKey, xxh128 string) (bool, error) {
	id := camera{key.Line, key.Station, key.Camera}
	z.mu.Lock()
	_, known := z.before[id]
	z.mu.Unlock()
	last := ""
	if !known {
		var err error
		if last, err = z.store.LastImage(ctx, key); err != nil {
			return false, fmt.Errorf("read whether the camera is frozen: %w", err)
		}
	}
	z.mu.Lock()
	defer z.mu.Unlock()
	if _, known := z.before[id]; !known { // else another frame was faster, and may be recorded by now
		if len(z.before) >= maxCameras {
			clear(z.before)
		}
		z.before[id] = last
	}
	if z.before[id] != xxh128 {
		z.before[id] = ""
	}
	return z.before[id] != "", nil
}
