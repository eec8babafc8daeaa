package node

import (
	"maps"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/assay-vision/assay/inspection"
)

const (
	// resultBytes is a rough figure for the room that a frame takes in the database.
	resultBytes = 1 << 10
	// A camera's rate is known once it has sent frames for minRateSpan, and is measured anew every maxRateSpan.
	minRateSpan, maxRateSpan = 2 * time.Second, time.Minute
	// rateTTL is how long a camera's rate counts after its last frame.
	rateTTL = 10 * time.Minute
	// maxFreeRunning limits the number of cameras whose rates are measured, because clients choose the names.
	maxFreeRunning = 1024
)

// freeRunningCameras measures how fast the cameras without a trigger fill the disk. Each frame of such a camera counts as
// a part, which surprises people who have only pointed a webcam at a belt. The zero value is ready for use, and it is
// safe for concurrent use.
type freeRunningCameras struct {
	mu    sync.Mutex
	rates map[inspection.CameraName]*storageRate
}

// storageRate measures what one camera's frames take on the disk.
type storageRate struct {
	// frames and bytes count what was recorded after the time `since`, up to the time `last`.
	since, last   time.Time
	frames, bytes float64
	// These are the latest measured rates, or 0.
	framesPerSecond, bytesPerSecond float64
}

// note is called with each frame that has been recorded.
func (c *freeRunningCameras) note(job *inspection.Job, image inspection.ImageInfo) {
	if !job.FreeRunning || job.Recipe != nil && job.Recipe.Belt != nil { // The frames of a belt are real parts.
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	name, now := job.Frame.Key.CameraName(), time.Now()
	r := c.rates[name]
	if r == nil || now.Sub(r.last) > maxRateSpan {
		if c.rates == nil || len(c.rates) >= maxFreeRunning {
			c.rates = map[inspection.CameraName]*storageRate{}
		}
		c.rates[name] = &storageRate{since: now, last: now}
		return
	}
	r.last = now
	r.frames++
	if r.bytes += resultBytes; image.State == inspection.ImagePending {
		r.bytes += float64(image.Size)
	}
	span := now.Sub(r.since)
	if span >= minRateSpan {
		r.framesPerSecond = r.frames / span.Seconds()
		r.bytesPerSecond = r.bytes / span.Seconds()
	}
	if span >= maxRateSpan {
		r.since, r.frames, r.bytes = now, 0, 0
	}
}

// warnings returns a warning for each camera that would fill the given free bytes within a day.
func (c *freeRunningCameras) warnings(free uint64) (warnings []inspection.Problem) {
	const day = 24 * time.Hour
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.rates, func(_ inspection.CameraName, r *storageRate) bool { return time.Since(r.last) > rateTTL })
	for name, r := range c.rates {
		if r.bytesPerSecond*day.Seconds() <= float64(free) {
			continue
		}
		perHour := humanize.IBytes(uint64(r.bytesPerSecond * time.Hour.Seconds()))
		rate := humanize.FtoaWithDigits(r.framesPerSecond, 1)
		warnings = append(warnings, inspection.Problemf("CAMERA_FILLS_DISK",
			"camera %s has no trigger, so each of its frames counts as a part. At %s frames/s it stores %s an hour, "+
				"which would fill the %s of free disk space within a day, and older images would then be deleted: "+
				"give the camera a trigger, such as trigger: software, teach the product a belt, or lower the frame rate",
			name, rate, perHour, humanize.IBytes(free)).
			AtCamera(name).With("rate", rate).With("per_hour", perHour))
	}
	return inspection.SortProblems(warnings)
}
