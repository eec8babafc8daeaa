package rtsp

import (
	"math"
	"slices"
	"time"
)

const (
	ticksPerSecond = 90000 // the clock rate of all RTP video formats
	maxDrift       = 500   // The camera's clock may run slow by up to one part in maxDrift.
	maxLag         = 250 * time.Millisecond

	// The following constants apply only to a strict clock.

	// onTimeTolerance is how much more delay than the least delayed frame a frame may have, and still count as on time.
	onTimeTolerance = 20 * time.Millisecond
	// driftPause is how long a stream may be late before the allowance for drift is suspended.
	driftPause = 2 * time.Second
	// A stream counts as catching up while its frames arrive faster than their timestamps advance, by more than one part
	// in catchUpRate. It must have gained maxGain/2 for that, and it then needs up to a second at its normal pace.
	catchUpRate = 20
	maxGain     = 100 * time.Millisecond
)

// clock estimates when each frame was captured, by mapping RTP timestamps to the local monotonic clock. It assumes that
// the least delayed frame arrived instantly, and dates other frames relative to that frame. So it detects a frame that
// was held up in a buffer, but not a constant latency.
type clock struct {
	// strict is true if a frame must never seem newer than it is, because a software trigger picks frames by their time.
	// A strict clock vouches for no frame while the stream is catching up on a backlog of unknown length. It also does
	// not mistake a lasting rise of the delay for drift.
	strict bool

	timestamp  uint32
	last       frameTime // the time of the last packet
	newest     frameTime // the time of the frame with the highest timestamp
	arrived    time.Time // when the newest frame arrived
	lastOnTime time.Time // lastOnTime is when a packet last arrived with a delay below maxLag.
	lastPrompt time.Time // lastPrompt is when a frame last arrived with a delay below onTimeTolerance.
	// gain is a leaky bucket. It fills with the time by which frames arrive earlier than their predecessors suggest.
	gain time.Duration
}

func (c *clock) stamp(timestamp uint32, now time.Time) frameTime {
	if c.arrived.IsZero() {
		c.timestamp = timestamp
		c.newest.due = now
		c.arrived = now
		c.lastPrompt = now
		c.gain = maxGain
	}
	s := frameTime{pts: c.last.pts + int64(int32(timestamp-c.timestamp)), settled: c.newest.settled}
	step := time.Duration(float64(s.pts-c.newest.pts) / ticksPerSecond * float64(time.Second))
	s.due = c.newest.due.Add(step)
	if step > 0 {
		if !c.strict || now.Sub(c.lastPrompt) < step+driftPause {
			s.due = s.due.Add(step / maxDrift)
		}
		early := max(0, s.due.Sub(now))
		if early > 0 {
			s.due = now
		}
		if now.Sub(s.due) < onTimeTolerance {
			c.lastPrompt = now
		}
		// Many servers begin with a burst of old frames, starting at the last key frame. Trust the clock only once
		// frames arrive at roughly their real-time pace.
		s.settled = s.settled || now.Sub(c.arrived) >= step*3/4
		if c.strict {
			// Limit what one step drains, because a jump of the timestamps says nothing about the stream's pace.
			c.gain = min(max(0, c.gain-min(step/catchUpRate, maxGain/4))+early, maxGain)
			s.settled = c.gain < maxGain/2
		}
		c.newest = s
		c.arrived = now
	}
	if now.Sub(s.due) < maxLag {
		c.lastOnTime = now
	}
	c.timestamp = timestamp
	c.last = s
	return s
}

const (
	reorderDepth = 8 // how far B-frames may be out of order, in frames
	// maxSkipped caps the number of lost frames inferred from one jump in the timestamps. A larger jump is probably a
	// clock change.
	maxSkipped = 1 << 12
)

// frameIntervalEstimator counts frames that were lost entirely. RTP sequence numbers count only packets, so lost frames
// must be inferred from timestamps. Each interval between two frames is compared with the median interval.
type frameIntervalEstimator struct {
	fps float64 // fps is the configured frame rate, or 0 if the rate may vary.
	// depth allows for reordering: a frame counts as missing only after this many later frames have arrived. It is 0 as
	// long as frames arrive in display order.
	depth   int
	window  []int64 // the latest timestamps, sorted
	steps   []int64 // the latest intervals between timestamps
	lost    int     // lost counts the recently lost packets. Each of them may have been a whole frame.
	expires int     // expires is the number of frames after which the `lost` count is reset.
}

// add records a frame's timestamp, and the number of packets lost before the frame. It returns the number of newly
// detected missing frames.
func (c *frameIntervalEstimator) add(pts int64, lost int) (missing int) {
	at, known := slices.BinarySearch(c.window, pts)
	if at < len(c.window) && !known {
		c.depth = reorderDepth
	}
	if c.expires--; c.expires < 0 {
		c.lost = 0
	}
	if lost > 0 {
		c.lost += lost
		c.expires = 2 * c.depth
	}
	if known || at == 0 && len(c.window) > 0 {
		return 0
	}
	if c.window = slices.Insert(c.window, at, pts); len(c.window) < c.depth+2 {
		return 0
	}
	step := c.window[1] - c.window[0]
	c.window = c.window[1:]
	c.steps = append(c.steps[max(0, len(c.steps)-30):], step)
	typicalStep := float64(slices.Sorted(slices.Values(c.steps))[(len(c.steps)-1)/2])
	limit := c.lost
	if c.fps > 0 {
		typicalStep = ticksPerSecond / c.fps
		limit = maxSkipped
	}
	missing = max(0, min(int(math.Round(float64(step)/typicalStep))-1, limit))
	c.lost = max(0, c.lost-missing)
	return missing
}
