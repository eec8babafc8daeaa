package cameras

import (
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// jitter is how much the delay of a healthy camera varies: file times may have whole seconds only.
	jitter = time.Second
	// driftDivisor bounds how fast two clocks drift apart: 1/2000 is 500 ppm, the most that NTP slews.
	driftDivisor = 2000
	// A camera's clock counts as set back when so many images over so long a time are all late by the same amount.
	// Old images that are uploaded are not: they come faster than they were taken.
	stepImages, stepSpan = 3, 10 * time.Second
	// The same for a camera whose offset is not known yet.
	firstImages, firstSpan = 2, 500 * time.Millisecond
	maxCandidates          = 64
	// A camera without a clock gives all images one date, such as 1980-01-01. It is at least this far behind.
	stoppedBehind = 365 * 24 * time.Hour
)

// wallClock learns a camera's usual offset, and estimates from it how late an image may be.
type wallClock struct {
	known bool
	// offset is the sender's wall clock minus the camera's. It outlives the process; 0 until it is known.
	offset time.Duration
	// base is the image that came with the least delay. It relates the camera's clock to the node's monotonic clock.
	base       reading
	candidates []candidate
	repeated   candidate // the first of the last images that all had the same date
}

// reading is one moment by the node's monotonic clock and by the camera's wall clock.
type reading struct{ node, camera time.Time }

// laterThan returns by how much r came later than the earlier reading leads one to expect.
func (r reading) laterThan(earlier reading) time.Duration {
	return bounded(r.node.Sub(earlier.node)) - bounded(r.camera.Sub(earlier.camera))
}

// candidate is a delay that may turn out to be a clock that was set back.
type candidate struct {
	reading
	images int
}

// doubt returns by how much an image may be older than its sender knows. sender is r.node by the sender's wall clock.
func (c *wallClock) doubt(r reading, sender time.Time) time.Duration {
	offset := bounded(sender.Sub(r.camera))
	bySender := offset - c.offset
	// such a date carries no information, and would leave the camera in doubt permanently
	if c.repeats(r) && bySender > stoppedBehind {
		return 0
	}
	late := bySender
	if !c.base.node.IsZero() {
		late = r.laterThan(c.base)
		if late < -jitter && bySender > jitter { // both clocks were set ahead
			late = bySender
		}
		late -= r.node.Sub(c.base.node).Abs() / driftDivisor
	}
	// Where camera and sender share a clock, it may have been set: their offset stays as it was.
	shared := bySender.Abs() <= jitter && (c.base.node.IsZero() || late-bySender > jitter)
	switch {
	case late <= 0 || shared || late > jitter && c.stepped(r):
		c.known = true
		c.offset = offset
		c.base = r
		c.candidates = nil
		return 0
	case late <= jitter:
		c.offset = offset - late
		c.candidates = nil
	}
	return bounded(late)
}

// enough reports whether so many images over so long a time show what is usual for the camera.
func (c *wallClock) enough(images int, span time.Duration) bool {
	if c.known {
		return images >= stepImages && span >= stepSpan
	}
	return images >= firstImages && span >= firstSpan
}

// repeats notes an image and reports whether the camera keeps stating the same date.
func (c *wallClock) repeats(r reading) bool {
	if !r.camera.Equal(c.repeated.camera) {
		c.repeated = candidate{reading: r}
	}
	c.repeated.images++
	return c.enough(c.repeated.images, r.node.Sub(c.repeated.node))
}

// stepped notes a late image and reports whether its delay has become the usual one.
func (c *wallClock) stepped(r reading) bool {
	for len(c.candidates) > 0 {
		k := &c.candidates[len(c.candidates)-1]
		since := r.node.Sub(k.node)
		more := r.laterThan(k.reading)
		slack := jitter + since.Abs()/driftDivisor
		if more > slack {
			break
		}
		if more >= -slack {
			k.images++
			return c.enough(k.images, since) && more.Abs() <= since/2
		}
		c.candidates = c.candidates[:len(c.candidates)-1] // this image was quicker, so that one was just late
	}
	c.candidates = append(c.candidates[max(0, len(c.candidates)+1-maxCandidates):], candidate{r, 1})
	return false
}

func bounded(d time.Duration) time.Duration {
	return min(max(d, -2*inspection.MaxAge), 2*inspection.MaxAge)
}

// transit measures the network delay of a connection's messages, relative to the fastest one.
type transit struct {
	received time.Time
	sent     time.Duration // by the sender's monotonic clock
}

func (t *transit) delay(sent time.Duration, received time.Time) time.Duration {
	since := received.Sub(t.received)
	if late := since - since/driftDivisor - (bounded(sent) - t.sent); !t.received.IsZero() && late > 0 {
		return late
	}
	t.received = received
	t.sent = bounded(sent)
	return 0
}
