package frozen

import (
	"context"
	"fmt"
	"sync"

	"github.com/assay-vision/assay/inspection"
)

// Store provides the images that were recorded before this process started.
type Store interface {
	// LastImage returns the XXH128 hash of the last image that was recorded for the camera named in key. It searches
	// all of the camera's sessions, and returns "" if there is no image.
	LastImage(ctx context.Context, key inspection.FrameKey) (xxh128 string, err error)
}

// Baseline detects a camera that keeps repeating an image from before this process started. It is safe for concurrent
// use.
type Baseline struct {
	store Store

	mu sync.Mutex
	// last maps each camera to the hash of its last recorded image. The hash is replaced with "" once the camera sends
	// a different image.
	last map[inspection.CameraName]string
}

// NewBaseline returns a Baseline that queries store on each camera's first frame.
func NewBaseline(store Store) *Baseline {
	return &Baseline{store: store, last: map[inspection.CameraName]string{}}
}

// Observe detects a camera that stays frozen across a restart of the node. It reports whether the camera's images have
// all equalled the last one recorded before this process started. After an error, the answer is unknown and the frame
// must not pass.
//
// Frames are compared in call order. If a new image is overtaken by a later copy of the old image, that copy is still
// reported as repeated.
//
// A camera may send each unary call to another node, so a call is always compared with the last recorded image.
func (b *Baseline) Observe(ctx context.Context, key inspection.FrameKey, xxh128 string) (repeated bool, err error) {
	camera := key.CameraName()
	b.mu.Lock()
	_, known := b.last[camera]
	b.mu.Unlock()
	recorded := ""
	if !known || key.IsCall() {
		if recorded, err = b.store.LastImage(ctx, key); err != nil {
			return false, fmt.Errorf("read whether the camera is frozen: %w", err)
		}
	}
	if key.IsCall() {
		return recorded != "" && recorded == xxh128, nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, known := b.last[camera]; !known { // a concurrent frame may have set the entry during the query
		if len(b.last) >= capacity {
			clear(b.last)
		}
		b.last[camera] = recorded
	}
	if b.last[camera] != xxh128 {
		b.last[camera] = ""
	}
	return b.last[camera] != "", nil
}
