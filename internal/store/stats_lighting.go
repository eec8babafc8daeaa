package store

import (
	"math/bits"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// lightWindow is the number of a camera's last frames that tell whether its light has changed. As for the node's
	// warning, more than half of them must differ, because a broken part is darker or brighter too.
	lightWindow = 20
	// maxLights limits the memory for light histories, because clients choose the names of cameras and views.
	maxLights = 4096
)

type cameraView struct {
	camera inspection.CameraName
	view   string
}

type lightHistory struct {
	differing uint32    // differing has a bit for each recent frame, which is set if the frame's light differed.
	since     time.Time // since is when the latest unbroken series of such frames began.
	recorded  bool
}

// observeLight records a change of a camera's light, for the marks on the yield chart. The next change is recorded only
// after a whole window of normal frames, so that a lamp at the edge of its tolerance does not fill the chart. The caller
// holds a.mu.
func (a *answerTimes) observeLight(f *inspection.Frame, j *inspection.Judgement, received time.Time) {
	if j.Facts == nil { // The image was never looked at.
		return
	}
	source := cameraView{f.Key.CameraName(), f.View}
	h := a.lights[source]
	if h.differing&1 == 0 {
		h.since = received
	}
	h.differing = h.differing << 1 & (1<<lightWindow - 1)
	cause := j.CauseCode()
	if cause == string(inspection.CauseTooDark) || cause == string(inspection.CauseTooBright) ||
		j.LightingNote != "" {
		h.differing |= 1
	}
	if h.differing == 0 {
		delete(a.lights, source)
		return
	}
	if !h.recorded && bits.OnesCount32(h.differing) > lightWindow/2 {
		h.recorded = true
		keys := [4]any{keyText(f.Key.Camera), h.since.UnixMicro()}
		a.unsaved.add(statsKey{lightingStats, frameScope(f, h.since), keys}, 1, statsDelta{1})
	}
	if a.lights == nil || len(a.lights) > maxLights {
		a.lights = map[cameraView]lightHistory{}
	}
	a.lights[source] = h
}
