package agent

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

// rateWindow is the number of images over which the frame rate is measured.
const rateWindow = 32

// Image is a complete image that is being sent to a node. Its receiver releases Data and does not write to it.
type Image struct {
	inspection.Image
	View string
	At   time.Time // of its arrival; it increases strictly, so it also identifies the image
}

// tap holds a reference to a camera's latest image. It copies nothing, and the camera never waits for a viewer.
type tap struct {
	mu       sync.Mutex
	latest   Image
	changed  syncutil.Broadcast
	closed   bool
	count    uint64
	arrivals [rateWindow]time.Time
}

// Image returns the latest image of a camera, once there is one that arrived after the given time. Errors:
// inspection.ErrNotFound, inspection.ErrClosed when the camera is stopped or reconfigured, or ctx's.
func (a *Agent) Image(ctx context.Context, name string, after time.Time) (Image, error) {
	r, err := a.findRunner(name)
	if err != nil {
		return Image{}, err
	}
	for {
		im, changed := r.tap.waitForImage(after)
		switch {
		case im.Data != nil:
			return im, nil
		case changed == nil:
			return Image{}, fmt.Errorf("camera %s was stopped or reconfigured: %w", name, inspection.ErrClosed)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return Image{}, ctx.Err()
		}
	}
}

// waitForImage returns an image, or a channel to wait on, or neither if the tap is closed.
func (t *tap) waitForImage(after time.Time) (Image, <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.latest.At.After(after) {
		t.latest.Data.Ref()
		return t.latest, nil
	}
	if t.closed {
		return Image{}, nil
	}
	return Image{}, t.changed.Next()
}

func (t *tap) publish(frame inspection.Frame) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	if !now.After(t.latest.At) { // Windows' clock is coarse
		now = t.latest.At.Add(time.Nanosecond)
	}
	t.arrivals[t.count%rateWindow] = now
	t.count++
	frame.Image.Data.Ref()
	t.replace(Image{frame.Image, frame.View, now})
}

func (t *tap) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
	t.replace(Image{})
}

func (t *tap) replace(im Image) {
	t.latest.Data.Release()
	t.latest = im
	t.changed.Notify()
}

// rate returns the number of images so far, and the images per second. The rate falls while no image comes, and is 0
// after a minute.
func (t *tap) rate() (count uint64, perSecond float64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := min(t.count, rateWindow)
	if n < 2 || time.Since(t.latest.At) > time.Minute {
		return t.count, 0
	}
	interval := t.latest.At.Sub(t.arrivals[(t.count-n)%rateWindow]) / time.Duration(n-1)
	return t.count, 1 / max(interval, time.Since(t.latest.At)/2, time.Microsecond).Seconds()
}
