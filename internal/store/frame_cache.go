package store

import (
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock"
)

// maxCachedFrames keeps a frameCache from growing forever. An entry is removed when its frame is answered, and frames
// shipped from the journal never are.
const maxCachedFrames = 4096

// frameCache contains what a commit has found out about its frames, which saves a query when the camera is answered.
type frameCache[T any] struct {
	mu      sync.Mutex
	byFrame map[inspection.FrameKey]T
}

// vetoCache contains the vetoes of newly committed frames. A veto is a reason not to answer PASS.
type vetoCache = frameCache[interlock.Veto]

func (c *frameCache[T]) put(key inspection.FrameKey, v T) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byFrame == nil || len(c.byFrame) >= maxCachedFrames {
		c.byFrame = map[inspection.FrameKey]T{}
	}
	c.byFrame[key] = v
}

func (c *frameCache[T]) take(key inspection.FrameKey) (T, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	v, ok := c.byFrame[key]
	delete(c.byFrame, key)
	return v, ok
}
