package pipeline

import (
	"cmp"
	"sync"
	"sync/atomic"

	"github.com/assay-vision/assay/inspection"
)

// inFlightFrame is the state of a frame that has been accepted, but not yet recorded or given up. The coordinator owns
// this state. Any number of callers may wait for the frame's answer.
type inFlightFrame struct {
	job    inspection.Job // the job, without the image bytes
	image  *inspection.Buffer
	xxh128 string // the image's checksum
	size   int    // the image's size in bytes
	// hasSlot is true if the frame fitted within the limit Config.InFlight. Otherwise the frame is recorded as
	// OVERLOADED.
	hasSlot bool
	done    chan struct{} // closed when answer and err are set
	// inspectorDone is closed when the inspector has answered. It is nil if the inspector was not called.
	inspectorDone   <-chan struct{}
	inspectorResult inspectorResult // valid when inspectorDone is closed
	// identified is closed when the attempt to read the serial from the image has ended. It is nil if no serial has to
	// be read.
	identified chan struct{}
	// frozen is set once the store has shown that the image repeats that of another part.
	frozen atomic.Bool

	answer inspection.Answer
	err    error // set if the frame could not be recorded

	mu      sync.Mutex
	verdict *inspection.Verdict // verdict is set as soon as the frame is judged, before the commit.
	// announced lists verdicts that were sent to the camera before the commit, and that still have to be recorded.
	announced []inspection.Announcement
	ended     bool
}

func newInFlightFrame(job inspection.Job, xxh128 string, hasSlot bool) *inFlightFrame {
	im := job.Frame.Image
	f := &inFlightFrame{
		job:     job,
		xxh128:  xxh128,
		size:    im.Data.Len(),
		hasSlot: hasSlot,
		done:    make(chan struct{}),
	}
	f.job.Invalid = cmp.Or(job.Invalid, im.Validate())
	f.job.Frame.Image.Data = nil
	if hasSlot {
		f.image = im.Data.Ref()
	}
	return f
}

// announce queues a verdict for recording. Call it before answering the camera about a frame that is not yet committed.
// It returns false if the frame has already finished, and the caller must then send f.answer instead.
func (f *inFlightFrame) announce(a inspection.Announcement) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.ended {
		return false
	}
	f.announced = append(f.announced, a)
	return true
}

// takeAnnouncements removes and returns the fallback verdicts that were sent to the camera but are not recorded yet. If
// there are none, it marks the frame as finished, so that no further fallback can be sent.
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

// pendingVerdict returns the verdict that is waiting to be stored. The slice has one element, or is nil if the frame
// has no verdict yet.
func (f *inFlightFrame) pendingVerdict() []inspection.Verdict {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.verdict == nil {
		return nil
	}
	return []inspection.Verdict{*f.verdict}
}

// delayReason returns why the frame is not recorded yet: ReasonDeadline while it is being judged, or ReasonNotRecorded
// while it is being committed.
func (f *inFlightFrame) delayReason() inspection.Reason {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.verdict == nil {
		return inspection.ReasonDeadline
	}
	return inspection.ReasonNotRecorded
}
