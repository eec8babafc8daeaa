package pipeline

import (
	"sync"

	"github.com/assay-vision/assay/inspection"
)

// inFlightFrame is a frame from its admission until it is recorded or abandoned. The coordinator owns it, and any
// number of callers may wait for it.
type inFlightFrame struct {
	job          inspection.Job // its frame without the image's bytes
	image        *inspection.Buffer
	xxh128       string          // of the image
	size         int             // of the image, in bytes
	invalid      error           // from validating the image without decoding
	hasSlot      bool            // it holds a slot and its image bytes; without, it is recorded as OVERLOADED
	done         chan struct{}   // closed when it ended; answer and err are valid then
	engineDone   <-chan struct{} // closed when the engine has answered; nil: it was not asked
	engineResult engineResult    // valid when engineDone is closed
	identified   chan struct{}   // closed when its code is read, or will not be; nil: it does not await its serial

	answer inspection.Answer
	err    error // nothing is recorded

	mu        sync.Mutex
	verdict   *inspection.Verdict       // decided, not yet recorded
	announced []inspection.Announcement // sent before the commit; to be recorded
	ended     bool
}

func newInFlightFrame(job inspection.Job, xxh128 string, hasSlot bool) *inFlightFrame {
	im := job.Frame.Image
	f := &inFlightFrame{
		job:     job,
		xxh128:  xxh128,
		size:    im.Data.Len(),
		invalid: im.Validate(),
		hasSlot: hasSlot,
		done:    make(chan struct{}),
	}
	f.job.Frame.Image.Data = nil
	if hasSlot {
		f.image = im.Data.Ref()
	}
	return f
}

// announce adds a verdict that was sent before the commit. It returns false if the frame has finished; use its answer
// then.
func (f *inFlightFrame) announce(a inspection.Announcement) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.ended {
		return false
	}
	f.announced = append(f.announced, a)
	return true
}

// takeAnnouncements returns the announcements since the last call. If there are none, it marks the frame as finished.
func (f *inFlightFrame) takeAnnouncements() (announced []inspection.Announcement, ended bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	announced = f.announced
	f.announced = nil
	f.ended = len(announced) == 0
	return announced, f.ended
}

func (f *inFlightFrame) setVerdict(v inspection.Verdict) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.verdict = &v
}

// pendingVerdict is the verdict that was decided and is not recorded yet, or nothing.
func (f *inFlightFrame) pendingVerdict() []inspection.Verdict {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.verdict == nil {
		return nil
	}
	return []inspection.Verdict{*f.verdict}
}

// delayReason is why the frame is not recorded yet: it was not judged in time, or it was and the store is late.
func (f *inFlightFrame) delayReason() inspection.Reason {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.verdict == nil {
		return inspection.ReasonDeadline
	}
	return inspection.ReasonNotRecorded
}
