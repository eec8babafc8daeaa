package camera

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// These are the reasons for dropping a frame. The stream reports the reason to a node, which records it.
const (
	reasonOldest   = "DROP_OLDEST"
	reasonNewest   = "DROP_NEWEST"
	reasonTooLarge = "TOO_LARGE"
	reasonInvalid  = "INVALID"
	reasonClosed   = "CLOSED"
	reasonNoImage  = "NO_IMAGE"
)

var errFull = fmt.Errorf("%w: the stream keeps as many frames as it may and no node records them fast enough",
	inspection.ErrOverloaded)

// All methods in this file except expire are called with mu held.

// expire runs at a frame's deadline, and applies the fallback verdict if no answer has come.
func (s *Stream) expire(pending *pendingFrame) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !pending.removed {
		s.fallBack(pending.Ticket, inspection.ReasonDeadline)
	}
}

// fallBack gives a frame the recipe's fallback verdict, for when there is no usable answer from a node. It also reports
// that verdict to the node. It does nothing if the frame already has a verdict.
func (s *Stream) fallBack(t *Ticket, reason inspection.Reason) {
	v := s.limitsFor(t.outcome.Frame.Recipe).fallback
	if !t.setVerdict(v, inspection.SourceCamera, reason) {
		return
	}
	s.stats.FellBack++
	s.announce(t)
	s.broadcast()
}

// announce queues a report that tells the node which verdict the production line acted on.
func (s *Stream) announce(t *Ticket) {
	o := &t.outcome
	s.discardReport(s.reports.announce(t, inspection.Announcement{
		Verdict: o.Verdict,
		Reason:  o.Reason,
		At:      time.Now(),
	}))
}

// handleAnswer processes a node's answer to a frame.
func (s *Stream) handleAnswer(pending *pendingFrame, a inspection.Answer) {
	s.stats.Answers++
	pending.link = nil
	pending.outcome.Answer = &a
	if a.Warning != "" && time.Since(s.warnedAt) > time.Minute {
		s.warnedAt = time.Now()
		s.log.Warn(a.Warning, "seq", a.Key.Seq)
	}
	if a.Verdict == inspection.Pass && !a.Recorded {
		// The protocol requires a node to record a PASS before answering. This node did not, so use the fallback
		// verdict instead.
		s.fallBack(pending.Ticket, inspection.ReasonNotRecorded)
	} else {
		pending.setVerdict(a.Verdict, a.Effective.Source, a.Effective.Reason)
	}
	switch {
	case a.Recorded:
		s.stats.Recorded++
		// The recorded verdict can be milder than the one that the line acted on. For example, a node answers FAIL
		// without recording it, and the resent frame gets PASS. Report the stricter verdict, so that it is recorded
		// too.
		wasStricter := pending.outcome.Verdict.StricterThan(a.Verdict)
		if wasStricter && s.reports.open[pending.frame.Key.Seq] == nil && !pending.outcome.FellBack {
			s.announce(pending.Ticket)
		}
		// If the node refused this frame earlier but has now recorded it, the node has recovered. Resend all waiting
		// frames at once, so that newer frames of the same parts do not overtake them.
		if pending.refusals > 0 {
			for _, other := range s.frames {
				other.resendAt = time.Time{}
			}
		}
		pending.outcome.Recorded = true
		s.remove(pending)
		s.settle(pending.Ticket)
	case a.Effective.Reason == inspection.ReasonInvalid:
		s.dropPending(pending, reasonInvalid,
			fmt.Errorf("%w: the node says: %s", inspection.ErrInvalid, a.Judgement.Detail))
	default:
		pending.resendAt = time.Now().Add(s.cfg.ResendMin << min(pending.refusals, 16))
		if latest := time.Now().Add(s.cfg.ResendMax); pending.resendAt.After(latest) {
			pending.resendAt = latest
		}
		pending.refusals++
	}
	s.broadcast()
}

// requeue schedules an unanswered frame for another attempt.
func (s *Stream) requeue(pending *pendingFrame) {
	pending.link = nil
	pending.frame.Attempt++
}

// dropPending removes a frame from the send buffer and reports it as dropped.
func (s *Stream) dropPending(pending *pendingFrame, reason string, err error) {
	s.remove(pending)
	s.recordDrop(pending.Ticket, reason, err)
}

// recordDrop marks a frame as dropped, queues a gap report for the node, and wakes anyone waiting on the frame's
// ticket. A frame that has no verdict yet gets the recipe's fallback, or UNDETERMINED if the frame is invalid, as it
// would on a node. That verdict is reported to the node too.
func (s *Stream) recordDrop(t *Ticket, reason string, err error) {
	o := &t.outcome
	o.Dropped = true
	o.Err = err
	s.stats.Dropped++
	seq := o.Frame.Key.Seq
	unread, isUnread := errors.AsType[*AcquisitionError](err)
	s.discardReport(s.reports.addGap(inspection.Gap{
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
		IsPart:    isUnread && unread.IsPart,
		Lot:       o.Frame.Lot,
		WorkOrder: o.Frame.WorkOrder,
		Product:   o.Frame.Product,
	}, t))
	v := s.limitsFor(o.Frame.Recipe).fallback
	if isFrameFault(err) && !isLostFrame(err) {
		v = inspection.Undetermined
	}
	switch {
	case t.setVerdict(v, inspection.SourceCamera, dropReason(err)):
		s.stats.FellBack++
		s.announce(t)
	// The node assumes that a dropped frame was UNDETERMINED. If the frame already got a stricter verdict, tell the
	// node.
	case o.Verdict.StricterThan(inspection.Undetermined) && s.reports.open[o.Frame.Key.Seq] == nil:
		s.announce(t)
	}
	close(t.settled)
	s.broadcast()
}

// isFrameFault reports whether err blames the frame itself: an unreadable image, an oversized image, or invalid
// metadata.
func isFrameFault(err error) bool {
	return errors.Is(err, ErrAcquisition) || errors.Is(err, inspection.ErrImageTooLarge) ||
		errors.Is(err, inspection.ErrImage) ||
		errors.Is(err, inspection.ErrInvalid)
}

// dropReason returns the reason that accompanies a dropped frame's verdict.
func dropReason(err error) inspection.Reason {
	if errors.Is(err, ErrAcquisition) {
		return inspection.ReasonSourceGap
	}
	return inspection.ReasonFor(err)
}

// settle marks t as settled and wakes its waiters, provided that nothing is outstanding. A node must have recorded the
// frame, and also any report that the camera sent about the frame's verdict.
func (s *Stream) settle(t *Ticket) {
	if !t.outcome.Recorded || t.outcome.Dropped || s.reports.open[t.outcome.Frame.Key.Seq] != nil {
		return
	}
	close(t.settled)
	s.broadcast()
}

// remove takes a frame out of the send buffer.
func (s *Stream) remove(pending *pendingFrame) {
	pending.removed = true
	if pending.timer != nil {
		pending.timer.Stop()
	}
	i, _ := s.find(pending.frame.Key.Seq)
	s.frames = slices.Delete(s.frames, i, i+1)
	s.bytes -= pending.size
	pending.frame.Image.Data.Release()
	pending.frame.Image.Data = nil
}

// find returns a frame's index in s.frames, by binary search.
func (s *Stream) find(seq uint64) (int, bool) {
	return slices.BinarySearchFunc(s.frames, seq, func(pending *pendingFrame, seq uint64) int {
		switch {
		case pending.frame.Key.Seq < seq:
			return -1
		case pending.frame.Key.Seq > seq:
			return 1
		}
		return 0
	})
}

// oldest chooses the frame to drop when the send buffer is full. It prefers the oldest frame that is waiting to be
// sent. If all frames are in flight, it returns the oldest of them. s.frames must not be empty.
func (s *Stream) oldest() *pendingFrame {
	for _, pending := range s.frames {
		if pending.link == nil {
			return pending
		}
	}
	return s.frames[0]
}

// discardReport handles a report that was dropped because the queue was full. It settles the report's ticket, so that
// nobody waits for an acknowledgement that will never come. n may be nil.
func (s *Stream) discardReport(n *pendingReport) {
	if n == nil {
		return
	}
	s.stats.DiscardedReports++
	if n.ticket != nil {
		s.settle(n.ticket)
	}
}

// abandonReports discards the reports that are unacknowledged when the stream closes.
func (s *Stream) abandonReports() {
	open := s.reports.open
	s.stats.DiscardedReports += uint64(s.reports.len())
	s.reports = newReportQueue()
	for _, n := range open {
		if n.ticket.outcome.Recorded {
			n.ticket.outcome.Err = fmt.Errorf("record the camera's fallback verdict: %w", inspection.ErrClosed)
			s.settle(n.ticket)
		}
	}
}
