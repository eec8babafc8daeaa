package cameras

import (
	"time"

	"github.com/assay-vision/assay/inspection"
)

// NoteSeen records that a live camera that runs freely has sent a message. If it watches a belt, the time between two of
// its sessions is unobserved.
func (c *Conn) NoteSeen() {
	c.registry.mu.Lock()
	defer c.registry.mu.Unlock()
	c.camera.seenAt = time.Now()
	c.camera.seenIn = c.key
}

// SaveSeen calls `save` with the times of NoteSeen that have changed since it last succeeded, if there are any.
func (r *Registry) SaveSeen(save func(map[inspection.FrameKey]time.Time) error) error {
	unsaved := map[inspection.FrameKey]time.Time{}
	r.mu.Lock()
	for _, c := range r.cameras {
		if c.seenAt.After(c.savedSeenAt) {
			unsaved[c.seenIn] = c.seenAt
		}
	}
	r.mu.Unlock()
	if len(unsaved) == 0 {
		return nil
	}
	if err := save(unsaved); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for key, at := range unsaved {
		r.trackCamera(key.CameraName()).savedSeenAt = at
	}
	return nil
}
