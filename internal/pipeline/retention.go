package pipeline

import (
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// maxCameras limits the number of per-camera image counters. All counters are reset when the limit is reached.
const maxCameras = 4096

// rateWindow is the time over which the rate of a camera's PASS images is averaged.
const rateWindow = time.Minute

// imageRetention decides which images to store. It keeps every image that a person may have to review. Of the remaining
// PASS images it keeps a sample per camera, as the recipe specifies. In setup mode it keeps one image per
// inspection.SetupImageEvery.
type imageRetention struct {
	simulated bool

	mu          sync.Mutex
	pass, setup map[inspection.CameraName]passCounter
}

// passCounter samples and rate-limits one camera's PASS images.
type passCounter struct {
	// seen counts the PASS frames, to keep one in every KeepPolicy.PassEvery. It wraps to 0 at that number.
	seen int
	// paidUntil is the state of a leaky-bucket rate limiter. It is the time at which the bucket will be empty again.
	paidUntil time.Time
}

// admit reports whether to keep the next PASS image. An image may overdraw the rate limit, at the expense of the
// following images. Otherwise a very large image would never be kept.
func (c *passCounter) admit(policy inspection.KeepPolicy, size int, now time.Time) bool {
	due := c.seen == 0
	c.seen = (c.seen + 1) % policy.PassEvery
	if !due || policy.PassBytesPerSecond == 0 {
		return due
	}
	debt := max(c.paidUntil.Sub(now), 0)
	if debt >= rateWindow {
		return false
	}
	c.paidUntil = now.Add(debt + time.Duration(float64(size)/policy.PassBytesPerSecond*float64(time.Second)))
	return true
}

func newImageRetention(simulated bool) *imageRetention {
	return &imageRetention{
		simulated: simulated,
		pass:      map[inspection.CameraName]passCounter{},
		setup:     map[inspection.CameraName]passCounter{},
	}
}

// imageInfo decides whether to keep a frame's image. The returned State is ImagePending if the image will be stored,
// and ImageEvicted if not.
//
// Setting isEvidence keeps the image whatever the verdict. It is used for spot checks, challenge parts and collected
// frames.
func (k *imageRetention) imageInfo(
	f *inFlightFrame,
	v inspection.Verdict,
	reason inspection.Reason,
	isEvidence bool,
) inspection.ImageInfo {
	info := f.job.Frame.Image.Info()
	info.Size = int64(f.size)
	info.XXH128 = f.xxh128
	info.State = inspection.ImageEvicted
	if f.image.Len() > 0 && (isEvidence || k.shouldKeep(f, v, reason)) {
		info.State = inspection.ImagePending
	}
	return info
}

func (k *imageRetention) shouldKeep(f *inFlightFrame, v inspection.Verdict, reason inspection.Reason) bool {
	job := &f.job
	switch {
	case job.Frame.IsSetup():
		oneEach := inspection.KeepPolicy{PassEvery: 1, PassBytesPerSecond: 1 / inspection.SetupImageEvery.Seconds()}
		return k.admit(k.setup, job.Frame.Key.CameraName(), oneEach, 1)
	case reason == inspection.ReasonPoison:
		return true // an image that may have crashed a node is needed for diagnosis
	case job.Frame.Simulated && !k.simulated:
		return false
	case v != inspection.Pass:
		return true
	}
	policy := job.Recipe.Keep // Recipe is not nil, because a PASS requires a recipe
	if policy.PassEvery <= 0 {
		return false
	}
	return k.admit(k.pass, job.Frame.Key.CameraName(), policy, f.image.Len())
}

func (k *imageRetention) admit(
	counters map[inspection.CameraName]passCounter,
	camera inspection.CameraName,
	policy inspection.KeepPolicy,
	size int,
) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if _, known := counters[camera]; !known && len(counters) >= maxCameras {
		clear(counters)
	}
	counter := counters[camera]
	keep := counter.admit(policy, size, time.Now())
	counters[camera] = counter
	return keep
}

// reduce chooses which image to store for the frame, and returns its metadata and data. If the recipe sets
// Keep.Reduced, a PASS image that would be discarded is replaced by `reduced`, a smaller copy made by the engine. If
// that copy is missing, the full image is stored.
func (f *inFlightFrame) reduce(
	info inspection.ImageInfo,
	passes bool,
	reduced []byte,
	facts *inspection.ImageFacts,
) (inspection.ImageInfo, *inspection.Buffer) {
	if !passes || info.State != inspection.ImageEvicted || f.job.Frame.Simulated || !f.job.Recipe.Keep.Reduced {
		return info, f.image
	}
	info.State = inspection.ImagePending
	if len(reduced) == 0 || facts == nil {
		return info, f.image
	}
	info.Format = inspection.FormatReduced
	info.Width = facts.Width
	info.Height = facts.Height
	info.Size = int64(len(reduced))
	return info, inspection.NewBuffer(nil, reduced)
}

// hasDefectToReview reports whether j calls a defect that a person will have to decide.
func hasDefectToReview(j inspection.Judgement) bool {
	return j.Verdict != inspection.Pass && j.IsEvidence() && !j.EjectOnly
}

// missedItsTime reports whether the node had no time to judge a frame. The verdict does not show this, because the fallback
// can be FAIL.
func missedItsTime(j inspection.Judgement) bool {
	return (j.Reason == inspection.ReasonDeadline || j.Reason == inspection.ReasonOverloaded) && len(j.Called()) == 0
}
