package camera

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Why frames were dropped, in the words that a node records.
const (
	reasonOldest   = "DROP_OLDEST"
	reasonNewest   = "DROP_NEWEST"
	reasonTooLarge = "TOO_LARGE"
	reasonInvalid  = "INVALID"
	reasonClosed   = "CLOSED"
	reasonNoImage  = "NO_IMAGE"
)

var errFull = fmt.Errorf(
	"%w: the stream keeps as many frames as it may and no node records them fast enough",
	inspection.ErrOverloaded,
)

// What follows is called with mu held, but for expire.

// expire is the camera's own clock: it gives a frame without an answer the fallback.
func (s *Stream) expire(k *pendingFrame) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !k.removed {
		s.fallBack(k.Ticket, inspection.ReasonDeadline)
	}
}

// fallBack makes the recipe's fallback the verdict of a frame that has none, and announces it.
func (s *Stream) fallBack(t *Ticket, reason inspection.Reason) {
	v := s.limitsFor(t.outcome.Frame.Recipe).fallback
	if !t.setVerdict(v, inspection.SourceCamera, reason) {
		return
	}
	s.stats.FellBack++
	s.announce(t)
	s.broadcast()
}

// announce has a node record what the gate was told.
func (s *Stream) announce(t *Ticket) {
	o := &t.outcome
	s.discardReport(s.reports.announce(t, inspection.Announcement{
		Verdict: o.Verdict,
		Reason:  o.Reason,
		At:      time.Now(),
	}))
}

// handleAnswer takes a node's answer to a frame.
func (s *Stream) handleAnswer(k *pendingFrame, a inspection.Answer) {
	s.stats.Answers++
	k.link = nil
	k.outcome.Answer = &a
	if a.Verdict == inspection.Pass && !a.Recorded {
		// No node that keeps its promises says so. Nothing passes on it.
		s.fallBack(k.Ticket, inspection.ReasonNotRecorded)
	} else {
		k.setVerdict(a.Verdict, a.Effect.Source, a.Effect.Reason)
	}
	switch {
	case a.Recorded:
		s.stats.Recorded++
		// The line acted on an answer that was not recorded, and it was another node, or the same after a restart, that
		// recorded a milder one.
		if k.outcome.Verdict.StricterThan(a.Verdict) && s.reports.open[k.frame.Key.Seq] == nil && !k.outcome.FellBack {
			s.announce(k.Ticket)
		}
		if k.refusals > 0 { // recording works again, and a frame that comes late would spoil its part's next run
			for _, other := range s.frames {
				other.resendAt = time.Time{}
			}
		}
		k.outcome.Recorded = true
		s.remove(k)
		s.settle(k.Ticket)
	case a.Effect.Reason == inspection.ReasonInvalid:
		s.dropPending(k, reasonInvalid, fmt.Errorf("%w: the node says: %s", inspection.ErrInvalid, a.Judgement.Detail))
	default:
		k.resendAt = time.Now().Add(s.cfg.ResendMin << min(k.refusals, 16))
		if most := time.Now().Add(s.cfg.ResendMax); k.resendAt.After(most) {
			k.resendAt = most
		}
		k.refusals++
	}
	s.broadcast()
}

// requeue takes back a frame whose delivery ended without an answer.
func (s *Stream) requeue(k *pendingFrame) {
	k.link = nil
	k.frame.Attempt++
}

// dropPending lets a frame go.
func (s *Stream) dropPending(k *pendingFrame, reason string, err error) {
	s.remove(k)
	s.recordDrop(k.Ticket, reason, err)
}

// recordDrop settles a frame that no node will record and reports the gap, with what the gate was told. A fault of the
// frame itself is UNDETERMINED, as it would be on the node; a frame that was given up for want of room or time gets the
// fallback.
func (s *Stream) recordDrop(t *Ticket, reason string, err error) {
	o := &t.outcome
	o.Dropped = true
	o.Err = err
	s.stats.Dropped++
	seq := o.Frame.Key.Seq
	s.discardReport(s.reports.drop(inspection.Drop{
		Key:       s.key,
		First:     seq,
		Last:      seq,
		Reason:    reason,
		Simulated: o.Frame.Simulated,
		At:        time.Now(),
		Serial:    o.Frame.Serial,
		RunID:     o.Frame.RunID,
		Recipe:    o.Frame.Recipe,
		Detail:    inspection.TruncateDetail(err.Error()),
	}))
	v := s.limitsFor(o.Frame.Recipe).fallback
	if isFrameFault(err) && !isLostFrame(err) {
		v = inspection.Undetermined
	}
	switch {
	case t.setVerdict(v, inspection.SourceCamera, dropReason(err)):
		s.stats.FellBack++
		s.announce(t)
	// the gap alone says less
	case o.Verdict.StricterThan(inspection.Undetermined) && s.reports.open[o.Frame.Key.Seq] == nil:
		s.announce(t)
	}
	close(t.settled)
	s.broadcast()
}

// isFrameFault reports whether a frame was dropped for what it is: an image that cannot be had, is too large or breaks
// a rule.
func isFrameFault(err error) bool {
	return errors.Is(err, ErrAcquisition) || errors.Is(err, inspection.ErrImageTooLarge) ||
		errors.Is(err, inspection.ErrImage) ||
		errors.Is(err, inspection.ErrInvalid)
}

// dropReason is the reason beside the verdict of a dropped frame.
func dropReason(err error) inspection.Reason {
	if errors.Is(err, ErrAcquisition) {
		return inspection.ReasonSourceGap
	}
	return inspection.ReasonFor(err)
}

// settle ends a recorded frame's ticket as soon as what was announced of it is recorded too.
func (s *Stream) settle(t *Ticket) {
	if !t.outcome.Recorded || t.outcome.Dropped || s.reports.open[t.outcome.Frame.Key.Seq] != nil {
		return
	}
	close(t.settled)
	s.broadcast()
}

// remove takes a frame out of the send buffer.
func (s *Stream) remove(k *pendingFrame) {
	k.removed = true
	if k.timer != nil {
		k.timer.Stop()
	}
	i, _ := s.find(k.frame.Key.Seq)
	s.frames = slices.Delete(s.frames, i, i+1)
	s.bytes -= k.size
	k.frame.Image.Data.Release()
	k.frame.Image.Data = nil
}

// find returns the place of a frame among the pending ones.
func (s *Stream) find(seq uint64) (int, bool) {
	return slices.BinarySearchFunc(s.frames, seq, func(k *pendingFrame, seq uint64) int {
		switch {
		case k.frame.Key.Seq < seq:
			return -1
		case k.frame.Key.Seq > seq:
			return 1
		}
		return 0
	})
}

// oldest returns the frame that was kept longest, one that is not in flight before one that is. There is at least one.
func (s *Stream) oldest() *pendingFrame {
	for _, k := range s.frames {
		if k.link == nil {
			return k
		}
	}
	return s.frames[0]
}

// discardReport counts a note that had to be discarded, and settles the frame that waited for it.
func (s *Stream) discardReport(n *pendingReport) {
	if n == nil {
		return
	}
	s.stats.Forgotten++
	if n.ticket != nil {
		s.settle(n.ticket)
	}
}

// abandonReports gives up what could not be recorded before the stream was closed.
func (s *Stream) abandonReports() {
	open := s.reports.open
	s.stats.Forgotten += uint64(s.reports.len())
	s.reports = newReportQueue()
	for _, n := range open {
		if n.ticket.outcome.Recorded {
			n.ticket.outcome.Err = fmt.Errorf("record what was announced: %w", inspection.ErrClosed)
			s.settle(n.ticket)
		}
	}
}
