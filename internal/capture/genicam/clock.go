package genicam

import (
	"sync"
	"time"
)

// clock maps a camera's timestamps to this computer's monotonic clock. Arrival times alone would make an image look
// fresh that has waited in the camera or in a socket buffer.
type clock struct {
	mu     sync.Mutex
	host   time.Time // zero: the camera cannot latch its clock
	camera int64     // nanoseconds, at host
}

// observe records a reading of the camera's clock that was taken between before and after. It corrects the mapping only
// as far as needed, so a slow round trip does not spoil a good one.
func (c *clock) observe(before, after time.Time, camera int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := c.host.Add(time.Duration(camera - c.camera))
	switch {
	case c.host.IsZero() || at.After(after):
		at = after
	case at.Before(before):
		at = before
	}
	c.host = at
	c.camera = camera
}

// exposureEnd returns when a frame's exposure ended: at the latest when its first packet arrived.
func (c *clock) exposureEnd(camera int64, exposure time.Duration, arrived time.Time) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	end := c.host.Add(time.Duration(camera-c.camera) + exposure)
	if c.host.IsZero() || camera == 0 || end.After(arrived) {
		return arrived
	}
	return end
}
