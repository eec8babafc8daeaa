package pipeline

import (
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// This file decides what becomes of an image that is identical to its camera's previous image. See package frozen.

// mayRepeat reports whether the frame's part may repeat its own image. The sender must have stated the serial, because
// a frozen image also repeats the codes in it, and a PLC's request asks for a new image.
func (c *Coordinator) mayRepeat(job *inspection.Job) bool {
	return job.Recipe != nil && !job.Recipe.Image.RefuseRepeated &&
		job.Sighting.Serial == job.Frame.Serial && c.store.IdentifiesPart(&job.Frame)
}

// repeatsOwnImage reports whether the frame is an allowed repeat of an image that this node first saw with the same
// serial and view. The store cannot tell that, because the first frame may still be in flight.
func (c *Coordinator) repeatsOwnImage(job *inspection.Job) bool {
	return job.Sighting.SameAsFirst && c.mayRepeat(job)
}

// repeatsRecordedImage reports whether the image equals the one that was recorded before the frame, by any node. After
// an error, the answer is unknown and the frame must not pass.
func (c *Coordinator) repeatsRecordedImage(job *inspection.Job, xxh128 string) (bool, error) {
	f := &job.Frame
	last, err := c.store.ImageBefore(c.inspectorCtx, f.Key)
	if err != nil {
		return false, fmt.Errorf("read whether the camera is frozen: %w", err)
	}
	// A frame from setup mode belongs to no run, so Store.Resend would not find that it shows the same part.
	isOwn := last.Simulated && last.Serial == f.Serial && last.View == f.View && c.mayRepeat(job)
	return last.XXH128 == xxh128 && !isOwn, nil
}

// inspectUnlessFrozen calls the inspector, and keeps the image of a frozen camera from passing.
//
// A repeated image has two possible causes. If the image is already recorded for the same part, the camera has only
// resent it, and the recorded judgement stays valid. Otherwise the camera is assumed to be frozen.
func (c *Coordinator) inspectUnlessFrozen(f *inFlightFrame, job inspection.Job) inspectorResult {
	if !job.Repeated && job.Sighting.FollowsUnseen && job.RefusesRepeats() {
		var err error
		if job.Repeated, err = c.repeatsRecordedImage(&job, f.xxh128); err != nil {
			return inspectorResult{err: err}
		}
	}
	if !job.Repeated {
		return c.inspect(job)
	}
	resend := c.store.Resend(c.inspectorCtx, &job.Frame, f.xxh128)
	job.Repeated = resend == inspection.NotResent
	f.frozen.Store(job.Repeated)
	r := c.inspect(job)
	if r.err == nil && resend == inspection.ResentJudged && r.judgement.Verdict == inspection.Pass &&
		!c.mayRepeat(&job) {
		// This looks like a harmless resend, but a frozen camera may repeat the serial as well as the image. A new part
		// could then be in front of the camera, so do not answer PASS.
		r.judgement = c.ruleJudgement(job, inspection.ReasonRepeatedImage, inspection.RepeatedImageDetail)
	}
	return r
}
