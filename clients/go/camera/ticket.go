package camera

import (
	"context"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Outcome is what is known of one frame that was given to a Stream. Verdict, Source, Reason, FellBack and Latency are
// final once there is a verdict; the rest once the frame is settled.
type Outcome struct {
	Frame   inspection.Frame // with its key, without image bytes
	Verdict inspection.Verdict
	Source  inspection.Source // origin of Verdict; SourceCamera for the stream's own fallback
	Reason  inspection.Reason
	// FellBack means that no answer came by the deadline, so Verdict is the camera's own fallback. A later answer does
	// not change it.
	FellBack bool
	// Answer is the last one that a node gave, nil where none did. It may differ from Verdict when it came too late.
	Answer *inspection.Answer
	// Recorded: a node has the frame on disk.
	Recorded bool
	// Announced means that a node has recorded the verdict that the line acted on: the camera's own fallback, or an
	// unrecorded answer.
	Announced bool
	// Dropped means that the frame was discarded: by policy, because no node accepts it, or because the stream was
	// closed. Err says why.
	Dropped bool
	Err     error
	// Sends is how often the frame was sent.
	Sends int
	// Latency is from Send (for a paced source, from when the image was due) to the verdict.
	Latency time.Duration
}

// Ticket tracks one frame until it is recorded or dropped.
type Ticket struct {
	s       *Stream
	since   time.Time
	takenAt time.Time     // at the earliest
	decided chan struct{} // closed when there is a verdict
	settled chan struct{} // closed when the stream has nothing more to do for the frame
	outcome Outcome       // guarded by s.mu
}

// Verdict waits until there is something to act on: the node's answer, or the camera's own fallback at the deadline.
// The error is ctx's.
func (t *Ticket) Verdict(ctx context.Context) (Outcome, error) {
	return t.wait(ctx, t.decided)
}

// Settled waits until the frame is recorded or dropped. The error is ctx's; the stream goes on with the frame.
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

// setVerdict makes v the verdict, unless there is one. The caller holds s.mu.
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
