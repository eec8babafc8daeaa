package arming

import (
	"fmt"
	"slices"
	"time"
)

// maxHistory is how many requests of a station a late image can still put in doubt.
const maxHistory = 1024

// request is one part in the sequence.
type request struct {
	runID, serial string
	timeout       time.Duration

	armed, closed time.Time // zero: not yet; a displaced request is closed and never armed
	asked, views  []string  // required, and received
	frames, lost  int       // images assigned to it, and those that a camera reported as lost
	lastImage     time.Time
	settles       bool          // it keeps the station until images have stopped coming
	lag           time.Duration // added to the settle time
	fault         string
	faultAt       time.Time
}

// complete reports whether no further image is expected.
func (r *request) complete() bool {
	missing := 0
	for _, view := range r.asked {
		if !slices.Contains(r.views, view) {
			missing++
		}
	}
	return r.frames+r.lost > 0 && missing <= r.lost
}

// image is a frame at its first delivery.
type image struct {
	view, serial     string
	asked            []string  // the views that its recipe requires
	earliest, latest time.Time // bounds of its capture
}

// sequencer is the handshake of one station. It is a pure state machine: the caller supplies the time, calls advance
// at deadline, and empties changed and faulted.
type sequencer struct {
	timeout, settle time.Duration
	started         time.Time

	waiting, open *request
	history       []*request // those that were armed, oldest first

	// A request that is armed before suspectUntil may get an image of the part before it. That is harmless only if it
	// has the same serial.
	suspectUntil  time.Time
	suspectSerial string
	// After a timeout, the next request may take the overdue image, and its own may then be just as late.
	suspectLag time.Duration

	changed, faulted []*request
}

// submit arms the station for r, now or when the open request is closed.
func (s *sequencer) submit(r *request, now time.Time) {
	s.advance(now)
	if s.waiting != nil {
		// Such a controller may trigger without waiting, so the next image may show any of the three parts.
		const why = "a request came before the previous one was armed: wait for armed, or shorten arming.timeout and arming.settle"
		s.cancel(s.waiting, why, now)
		if !s.open.complete() {
			s.fail(s.open, why, now)
		}
	}
	s.waiting = r
	s.advance(now)
}

// cancel closes a request that still lacks images.
func (s *sequencer) cancel(r *request, why string, now time.Time) {
	switch {
	case r == s.waiting:
		s.waiting, r.closed = nil, now
		s.fail(r, why, now)
	case r == s.open && !r.complete():
		s.abandon(why, now)
		s.advance(now)
	}
}

// deadline returns when the open request will be closed, or zero if there is none.
func (s *sequencer) deadline() time.Time {
	r := s.open
	switch {
	case r == nil:
		return time.Time{}
	case !r.complete():
		return r.armed.Add(r.timeout)
	case !r.settles, r.lastImage.After(r.armed.Add(r.timeout + s.settle)): // a free-running camera never settles
		return r.lastImage
	}
	return r.lastImage.Add(s.settle + r.lag)
}

// advance closes the open request if it is due, and arms the waiting one.
func (s *sequencer) advance(now time.Time) {
	if r := s.open; r != nil && !now.Before(s.deadline()) {
		switch {
		case !r.complete():
			s.abandon(fmt.Sprintf("an image did not arrive within %v: check the trigger, and that the camera sends to this node without a run id", r.timeout), now)
			s.suspectLag = min(r.timeout, s.timeout)
		case r.settles && now.Sub(r.lastImage) < s.settle:
			s.abandon("images keep coming: set the camera to triggered mode", now)
		default:
			s.close(now)
		}
	}
	if s.open != nil || s.waiting == nil {
		return
	}
	r := s.waiting
	s.open, s.waiting, r.armed = r, nil, now
	s.history = append(s.history[max(0, len(s.history)+1-maxHistory):], r)
	s.changed = append(s.changed, r)
	if now.Before(s.suspectUntil) {
		r.settles, r.lag = true, s.suspectLag
	}
	s.suspectUntil, s.suspectLag = time.Time{}, 0
	if r.settles && (r.serial == "" || r.serial != s.suspectSerial) {
		s.fail(r, "an image was missing or extra just before this part, so its images may show another one: inspect it again", now)
	}
}

func (s *sequencer) close(now time.Time) {
	s.changed = append(s.changed, s.open)
	s.open.closed, s.open = now, nil
}

// abandon closes the open request while images of it may still come.
func (s *sequencer) abandon(why string, now time.Time) {
	s.suspectUntil, s.suspectSerial, s.suspectLag = now.Add(s.reach()), s.open.serial, s.open.lag
	if s.open.fault != "" { // images of the part before it may come too
		s.suspectSerial = ""
	}
	s.fail(s.open, why, now)
	s.close(now)
}

// reach is how long after a fault the next request is in doubt.
func (s *sequencer) reach() time.Duration { return max(s.timeout, s.settle) }

func (s *sequencer) fail(r *request, why string, now time.Time) {
	if r.fault == "" {
		r.fault, r.faultAt, r.settles = why, now, true
		s.changed, s.faulted = append(s.changed, r), append(s.faulted, r)
	}
}

// assign returns the request that an image belongs to, or nil.
func (s *sequencer) assign(im image, now time.Time) *request {
	s.advance(now)
	r := s.open
	if r == nil || im.earliest.Before(r.armed) {
		s.stray(im, "an image was taken without a request, and may show this part or its neighbour: trigger once per part, after armed", now)
		return nil
	}
	why := ""
	switch {
	case r.complete() || slices.Contains(r.views, im.view):
		why = "an extra image arrived, and may show this part or its neighbour: trigger once per part, after armed"
	case im.serial != "" && im.serial != r.serial:
		why = fmt.Sprintf("the camera states serial %q and the request %q: let the camera send none, or the same", im.serial, r.serial)
	default:
		r.views = append(r.views, im.view)
	}
	if why != "" && r.fault == "" {
		for _, neighbour := range s.history[max(0, len(s.history)-2):] {
			s.fail(neighbour, why, now)
		}
	}
	r.frames++
	s.received(im.asked, now)
	return r
}

// lose notes images that a camera could not deliver. Their views and capture times are unknown.
func (s *sequencer) lose(count int, asked []string, now time.Time) {
	const why = "the camera lost an image, which may have shown this part: check the camera, and inspect the part again"
	s.advance(now)
	if s.open == nil {
		s.stray(image{earliest: now, latest: now}, why, now)
		return
	}
	s.fail(s.open, why, now)
	s.open.lost += count
	s.received(asked, now)
}

func (s *sequencer) received(asked []string, now time.Time) {
	r := s.open
	for _, view := range asked {
		if !slices.Contains(r.asked, view) {
			r.asked = append(r.asked, view)
		}
	}
	r.lastImage, s.changed = now, append(s.changed, r)
	s.advance(now)
}

// stray fails the requests on both sides of an image that belongs to none.
func (s *sequencer) stray(im image, why string, now time.Time) {
	if im.latest.Before(s.started) { // spooled during a restart
		return
	}
	from, until := s.earliest(im), im.latest.Add(s.reach())
	for i, r := range s.history {
		if r.armed.After(im.latest) {
			if r.armed.Before(until) {
				s.fail(r, why, now)
			}
			return
		}
		// However long ago it was closed: a PLC that repeats its number would read that verdict for the new part.
		if i+1 == len(s.history) || s.history[i+1].armed.After(from) {
			s.fail(r, why, now)
		}
	}
	if s.open == nil {
		s.suspectSerial = ""
		if until.After(s.suspectUntil) {
			s.suspectUntil = until
		}
	}
}

// earliest bounds an image's doubt, so that one of unknown age does not void the whole history.
func (s *sequencer) earliest(im image) time.Time {
	return im.latest.Add(-min(im.latest.Sub(im.earliest), s.reach()))
}
