package cameras

import (
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// maxJitter is the normal variation in the delay between an image's timestamp and the image's arrival. It is a full
	// second because some file timestamps have only one-second resolution.
	maxJitter = time.Second
	// driftDivisor bounds the drift between two clocks to 1 s in 2000 s. That is 500 ppm, the fastest rate at which NTP
	// adjusts a clock.
	driftDivisor = 2000
	// A camera's clock is assumed to have been set back if at least stepImages images, over at least stepSpan, all seem
	// late by the same amount. A real backlog does not trigger this, because its delay shrinks as the camera catches
	// up.
	stepImages = 3
	stepSpan   = 10 * time.Second
	// initialImages and initialSpan say how much evidence is needed for the first estimate of a camera's clock offset.
	// Later corrections need more evidence (stepImages and stepSpan).
	initialImages = 2
	initialSpan   = 500 * time.Millisecond
	maxCandidates = 64
	// A camera's clock counts as stopped if its images all have the same timestamp, and that timestamp is older than
	// stoppedClockLag. A typical example is 1980-01-01.
	stoppedClockLag = 365 * 24 * time.Hour
	// A file is old if its date lies further back than oldFileAge. While the offset of the camera's clock is unknown,
	// the date may also be off by as much as two time zones can differ.
	oldFileAge   = 10 * time.Minute
	timeZoneSpan = 26 * time.Hour
)

// clockEstimator estimates the delay of a camera's images without trusting the camera's clock. It derives the offset
// between the camera's clock and ours from the least delayed image, and detects when the camera's clock jumps.
type clockEstimator struct {
	known bool
	// offset is the sending computer's wall clock minus the camera's clock, or 0 if unknown. It is persisted across
	// restarts.
	offset time.Duration
	// baseline contains the times of the image that arrived with the least delay. The delays of later images are
	// measured relative to this sample.
	baseline   clockSample
	candidates []stepCandidate
	// repeated tracks consecutive images with the same timestamp, to detect a stopped clock.
	repeated stepCandidate
}

// clockSample is one instant as read from both the node's monotonic clock and the camera's wall clock.
type clockSample struct{ node, camera time.Time }

// delaySince returns r's camera-to-node delay minus the delay of the sample `earlier`.
func (r clockSample) delaySince(earlier clockSample) time.Duration {
	return clampAge(r.node.Sub(earlier.node)) - clampAge(r.camera.Sub(earlier.camera))
}

// stepCandidate is a late image that may mean that the camera's clock was set back. If it was, the following images
// will seem late by the same amount. `images` counts the images with that delay.
type stepCandidate struct {
	clockSample
	images int
}

// estimateDelay uses the camera's timestamp to estimate how much older an image is than the client reported. The
// arguments r.node and `sender` are the same instant, on the node's clock and on the client's wall clock. If the image
// is known to have waited, its delay is no sign that the camera's clock was set back.
func (c *clockEstimator) estimateDelay(r clockSample, sender time.Time, hasWaited bool) time.Duration {
	offset := clampAge(sender.Sub(r.camera))
	senderDelay := offset - c.offset
	// Report no delay if the camera's clock has stopped. Otherwise every image from this camera would appear very old.
	if c.detectStoppedClock(r) && senderDelay > stoppedClockLag {
		return 0
	}
	late := senderDelay
	if !c.baseline.node.IsZero() {
		late = r.delaySince(c.baseline)
		// A negative delay is impossible. If senderDelay is positive at the same time, the camera and its sender have
		// both had their clocks set forward. senderDelay compares only those two clocks, so it is still right.
		if late < -maxJitter && senderDelay > maxJitter {
			late = senderDelay
		}
		late -= r.node.Sub(c.baseline.node).Abs() / driftDivisor
	}
	// If the camera uses the sending computer's clock, adjusting that clock makes the image look late to the node,
	// while senderDelay stays near zero. That is clearly a clock step, so there is no need to wait for detectStep.
	sharedClock := senderDelay.Abs() <= maxJitter && (c.baseline.node.IsZero() || late-senderDelay > maxJitter)
	switch {
	case late <= 0 || sharedClock || late > maxJitter && !hasWaited && c.detectStep(r):
		c.known = true
		c.offset = offset
		c.baseline = r
		c.candidates = nil
		return 0
	case late <= maxJitter:
		c.offset = offset - late
		c.candidates = nil
	}
	return clampAge(late)
}

// withoutSummerTime takes the hour by which a clock goes back in autumn off a delay from estimateDelay, if the delay is
// just that hour and the usual wait for a file. `previous` is the delay of the image before. If that image was old, this
// one is part of a backlog, and may really be an hour old.
//
// Each image must show the hour by itself until detectStep confirms the step, because a copy of the last hour's files
// also begins with such a delay.
func (c *clockEstimator) withoutSummerTime(delay, previous time.Duration, r clockSample) time.Duration {
	tolerance := 2 * maxJitter // FAT dates files to two seconds.
	if !c.baseline.node.IsZero() {
		// The clock may have drifted forwards, and estimateDelay has subtracted the same drift backwards.
		tolerance += 2 * r.node.Sub(c.baseline.node).Abs() / driftDivisor
	}
	rest := delay - time.Hour
	if !c.known || previous > oldFileAge || rest < -tolerance || rest > inspection.MaxArrivalGap {
		return delay
	}
	return max(rest, 0)
}

// waitOf returns how long a file with the given delay has waited in a watched folder, and whether that is certain. It
// returns 0 if coarse dates or a camera's time zone can explain the delay.
func (c *clockEstimator) waitOf(f *inspection.Frame, delay time.Duration) (waited time.Duration, isConfirmed bool) {
	switch {
	case !f.Watched || f.Sample:
		return 0, false
	// A file that was seen arriving cannot have waited long, so a long delay means that a clock was set.
	case f.DateConfirmed && (!f.SeenArriving || delay <= inspection.MaxArrivalGap):
		return min(delay, inspection.MaxAge), true
	case delay <= inspection.FileDateTick, f.Backdated && !c.known:
		return 0, false
	}
	return min(delay, inspection.MaxAge), false
}

// isOld reports whether a delay from estimateDelay is too long for a file that has only just been written.
func (c *clockEstimator) isOld(delay time.Duration) bool {
	return delay > oldFileAge && (c.known || delay > timeZoneSpan)
}

// hasEnoughSamples reports whether the given number of images, spread over span, is enough evidence to accept a new
// estimate of the camera's clock.
func (c *clockEstimator) hasEnoughSamples(images int, span time.Duration) bool {
	if c.known {
		return images >= stepImages && span >= stepSpan
	}
	return images >= initialImages && span >= initialSpan
}

// detectStoppedClock records an image and reports whether the camera keeps stating the same date.
func (c *clockEstimator) detectStoppedClock(r clockSample) bool {
	if !r.camera.Equal(c.repeated.camera) {
		c.repeated = stepCandidate{clockSample: r}
	}
	c.repeated.images++
	return c.hasEnoughSamples(c.repeated.images, r.node.Sub(c.repeated.node))
}

// detectStep is called for each image that seems to arrive late, and reports whether the cause is that the camera's
// clock was set back. Real delays vary, whereas a clock change makes every image seem late by the same amount.
func (c *clockEstimator) detectStep(r clockSample) bool {
	for len(c.candidates) > 0 {
		last := &c.candidates[len(c.candidates)-1]
		since := r.node.Sub(last.node)
		extraDelay := r.delaySince(last.clockSample)
		tolerance := maxJitter + since.Abs()/driftDivisor
		if extraDelay > tolerance {
			break
		}
		if extraDelay >= -tolerance {
			last.images++
			return c.hasEnoughSamples(last.images, since) && extraDelay.Abs() <= since/2
		}
		// r has less delay than the candidate `last`. A clock step would have added the same delay to both, so `last`
		// was simply a slow image. Drop it.
		c.candidates = c.candidates[:len(c.candidates)-1]
	}
	c.candidates = append(c.candidates[max(0, len(c.candidates)+1-maxCandidates):], stepCandidate{r, 1})
	return false
}

func clampAge(d time.Duration) time.Duration {
	return min(max(d, -2*inspection.MaxAge), 2*inspection.MaxAge)
}

// minDelayFilter measures the network delay of a connection's messages, relative to the fastest one.
type minDelayFilter struct {
	received time.Time
	sent     time.Duration // sent is when the fastest message was sent, on the sender's monotonic clock.
}

func (t *minDelayFilter) observe(sent time.Duration, received time.Time) time.Duration {
	since := received.Sub(t.received)
	if late := since - since/driftDivisor - (clampAge(sent) - t.sent); !t.received.IsZero() && late > 0 {
		return late
	}
	t.received = received
	t.sent = clampAge(sent)
	return 0
}
