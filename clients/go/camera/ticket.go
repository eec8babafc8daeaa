package camera

import (
	"context"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Outcome describes what happened to a frame that was passed to a Stream. Verdict, Source, Reason, FellBack and Latency
// are final once there is a verdict. The other fields are final once the frame has been recorded or dropped.
type Outcome struct {
	// Frame is the frame's metadata, including the key that the stream assigned. The image data is left out.
	Frame   inspection.Frame
	Verdict inspection.Verdict
	// Source says who decided the verdict. It is SourceCamera if the stream applied the fallback verdict itself.
	Source inspection.Source
	Reason inspection.Reason
	// FellBack means that no answer came by the deadline, so Verdict is the camera's own fallback. A later answer does
	// not change it.
	FellBack bool
	// Answer is the latest answer from a node, or nil if there was none. If it arrived too late, its verdict may differ
	// from the Verdict field.
	Answer *inspection.Answer
	// Recorded means that a node has written the frame to disk.
	Recorded bool
	// Announced is true if the camera reported Verdict to a node, and the node stored it. The camera reports only
	// verdicts of which the node has no record, such as its own fallback after a timeout.
	Announced bool
	// Dropped means that the stream gave up on the frame, and Err says why. For example, the send buffer was full, the
	// frame was invalid, or the stream was closed.
	Dropped bool
	Err     error
	// Sends is how often the frame was sent.
	Sends int
	// Latency is the time from Send to the verdict. If Acquisition.Due was set, Latency is measured from that time
	// instead.
	Latency time.Duration
}

// Ticket tracks one frame until it is recorded or dropped.
type Ticket struct {
	s       *Stream
	since   time.Time
	takenAt time.Time     // earliest possible capture time
	seenAt  time.Time     // latest possible capture time, from which the age in the frame's header counts
	decided chan struct{} // closed when there is a verdict
	settled chan struct{} // closed when the stream has nothing more to do for the frame
	outcome Outcome       // guarded by s.mu
}

// Verdict waits for the node's answer or, at the deadline, the camera's own fallback verdict. It returns an error only
// if ctx is done first.
func (t *Ticket) Verdict(ctx context.Context) (Outcome, error) {
	return t.wait(ctx, t.decided)
}

// Settled waits until the frame is recorded or dropped. It returns an error only if ctx is done first. The stream keeps
// trying to deliver the frame in that case.
func (t *Ticket) Settled(ctx context.Context) (Outcome, error) {
	return t.wait(ctx, t.settled)
}

func (t *Ticket) wait(ctx context.Context, c <-chan struct{}) (Outcome, error) {
	var err error
	select {
	case <-c:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	t.s.mu.Lock()
	defer t.s.mu.Unlock()
	return t.outcome, err
}

// setVerdict sets the verdict unless the frame already has one, and reports whether it did. The caller holds s.mu.
func (t *Ticket) setVerdict(v inspection.Verdict, src inspection.Source, r inspection.Reason) bool {
	select {
	case <-t.decided:
		return false
	default:
	}
	t.outcome.Verdict = v
	t.outcome.Source = src
	t.outcome.Reason = r
	t.outcome.FellBack = src == inspection.SourceCamera
	t.outcome.Latency = time.Since(t.since)
	close(t.decided)
	return true
}

func (t *Ticket) hasVerdict() bool {
	select {
	case <-t.decided:
		return true
	default:
		return false
	}
}
