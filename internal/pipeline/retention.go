package pipeline

import (
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// maxCameras bounds the per-camera counters of PASS images. They are reset when it is reached.
const maxCameras = 4096

// rateWindow is the time over which the rate of a camera's PASS images is averaged.
const rateWindow = time.Minute

// imageRetention decides which images are kept: every one that goes to review, and other PASS images as the recipe
// says, counted per camera. Of setup frames it keeps one for each inspection.SetupImageEvery.
type imageRetention struct {
	simulated bool

	mu          sync.Mutex
	pass, setup map[inspection.CameraName]passCounter
}

// passCounter selects the PASS images of one camera.
type passCounter struct {
	seen      int       // PASS frames since the last n-th one
	paidUntil time.Time // when the images that were kept so far are within the recipe's rate
}

// admit reports whether the next PASS image is kept. Its size does not count for that, so a large one gets its turn.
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

// imageInfo describes a frame's image as it is recorded, with the decision in its state: pending or shed. The
// image of a spot check or a master is evidence, whatever its verdict.
func (k *imageRetention) imageInfo(
	f *inFlightFrame,
	v inspection.Verdict,
	reason inspection.Reason,
	isEvidence bool,
) inspection.ImageInfo {
	info := f.job.Frame.Image.Info()
	info.Size = int64(f.size)
	info.XXH128 = f.xxh128
	info.State = inspection.ImageShed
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
	policy := job.Recipe.Keep // only a model says PASS, and it had a recipe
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

// reduce keeps the reduced image of a passed frame that would be shed, or the frame itself if the engine has made none.
func (f *inFlightFrame) reduce(
	info inspection.ImageInfo,
	passes bool,
	reduced []byte,
	facts *inspection.ImageFacts,
) (inspection.ImageInfo, *inspection.Buffer) {
	if !passes || info.State != inspection.ImageShed || f.job.Frame.Simulated || !f.job.Recipe.Keep.Reduced {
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

// isUnjudged reports whether a judgement says nothing about its image. The fallback's verdict may still be FAIL.
func isUnjudged(j inspection.Judgement) bool {
	unseen := j.Source == inspection.SourceFallback || j.Reason == inspection.ReasonDeadline
	return unseen && !slices.ContainsFunc(j.Defects, func(d inspection.Defect) bool { return d.Called })
}
