package pipeline

import (
	"sync"

	"github.com/assay-vision/assay/inspection"
)

// maxCameras bounds the per-camera counters of PASS images. They are reset when it is reached.
const maxCameras = 4096

// imageRetention decides which images are kept: every one that is not PASS, and PASS as the recipe says, counted per
// camera.
type imageRetention struct {
	simulated bool

	mu   sync.Mutex
	pass map[inspection.CameraName]int // PASS frames seen since the last one kept
}

func newImageRetention(simulated bool) *imageRetention {
	return &imageRetention{simulated: simulated, pass: map[inspection.CameraName]int{}}
}

// imageInfo describes a frame's image as it is recorded, with the decision in its state: pending or shed.
func (k *imageRetention) imageInfo(
	f *inFlightFrame,
	effect inspection.Effect,
	reason inspection.Reason,
) inspection.ImageInfo {
	im := f.job.Frame.Image
	info := inspection.ImageInfo{
		Format:      im.Format,
		PixelFormat: im.PixelFormat,
		Width:       im.Width,
		Height:      im.Height,
		Stride:      im.Stride,
		Size:        int64(f.size),
		XXH128:      f.xxh128,
		State:       inspection.ImageShed,
	}
	if f.image.Len() > 0 && k.shouldKeep(f.job, effect.Verdict, reason) {
		info.State = inspection.ImagePending
	}
	return info
}

func (k *imageRetention) shouldKeep(job inspection.Job, v inspection.Verdict, reason inspection.Reason) bool {
	switch {
	case reason == inspection.ReasonPoison:
		return true // an image that may have crashed a node is needed for diagnosis
	case job.Frame.Simulated && !k.simulated:
		return false
	case v != inspection.Pass:
		return true
	}
	every := job.Recipe.Keep.PassEvery // only a model says PASS, and it had a recipe
	if every <= 0 {
		return false
	}
	key := job.Frame.Key.CameraName()
	k.mu.Lock()
	defer k.mu.Unlock()
	if _, known := k.pass[key]; !known && len(k.pass) >= maxCameras {
		clear(k.pass)
	}
	n := k.pass[key]
	k.pass[key] = (n + 1) % every
	return n == 0
}
