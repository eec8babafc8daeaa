package arming

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// maxHistory is how many requests of a station a late image can still put in doubt.
	maxHistory = 1024
	// triggerDelay is how long after a trigger its exposure may begin. A PLC may trigger and request in one scan.
	triggerDelay = 20 * time.Millisecond
)

// request is one part in the sequence.
type request struct {
	runID, serial string
	timeout       time.Duration

	created, armed, closed time.Time // zero: not yet; a request that expires is closed and never armed
	next                   time.Time // when the following request was made; zero: not yet
	recorded               bool      // the store has it, so it may be armed
	retry                  bool      // it has the serial of the request before it, so its part stands still
	delay                  string    // the fault through which it has waited

	asked, views []string // required, and received
	frames, lost int      // images assigned to it, and those that a camera reported as lost
	lastImage    time.Time
	fault        string
	faultAt      time.Time
}

// expired reports whether the request was closed without being armed.
func (r *request) expired() bool { return r.armed.IsZero() && !r.closed.IsZero() }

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
	exposed          time.Time // its exposure did not begin before this; zero: not known
}

// sequencer is the handshake of one station. It is a pure state machine: the caller supplies the time, calls advance
// at deadline, and empties changed and faulted.
type sequencer struct {
	timeout, settle time.Duration
	started         time.Time

	open    *request
	waiting []*request // one; two while the first lacks only its record
	history []*request // those that were armed, oldest first
	last    *request   // the newest one

	// No request is armed before quietUntil, because images of an abandoned one may still come. quietFor is its fault.
	quietUntil time.Time
	quietFor   string
	// A request that is armed before suspectUntil may have been triggered too early, and get the next part's image.
	suspectUntil time.Time

	changed, faulted []*request
}

// submit queues r. It is armed when it is recorded and the station is free.
func (s *sequencer) submit(r *request, now time.Time) {
	s.advance(now)
	if s.last != nil {
		s.last.next = now
	}
	room := 1
	if s.open == nil && len(s.waiting) > 0 && s.waiting[0].delay == "" {
		room = 2
	}
	if len(s.waiting) >= room {
		const why = "a request came before the previous one was armed: " +
			"wait for armed, or set arming.timeout and arming.settle below the cycle time"
		for len(s.waiting) > 0 {
			s.cancel(s.waiting[0], cmp.Or(s.waiting[0].delay, why), now)
		}
		// Such a controller may trigger without waiting, so the next image may show any of the three parts.
		if s.open != nil && !s.open.complete() {
			s.fail(s.open, why, now)
		}
	}
	r.created = now
	r.retry = s.last != nil && r.serial == s.last.serial && !inspection.IsNoRead(r.serial, nil)
	s.last = r
	s.waiting = append(s.waiting, r)
	s.changed = append(s.changed, r)
	s.advance(now)
}

// cancel closes a request that still lacks images.
func (s *sequencer) cancel(r *request, why string, now time.Time) {
	switch {
	case slices.Contains(s.waiting, r):
		s.waiting = slices.DeleteFunc(s.waiting, func(w *request) bool {
			return w == r
		})
		r.closed = now
		s.fail(r, why, now)
	case r == s.open && !r.complete():
		s.abandon(why, now, s.settle)
		s.advance(now)
	}
}

// withdraw fails a request whose part was not triggered. Images that it has show something else.
func (s *sequencer) withdraw(r *request, now time.Time) {
	const why = "the controller withdrew the request: inspect the part again"
	s.cancel(r, why, now)
	s.fail(r, why, now)
}

// deadline returns when advance has something to do, or zero.
func (s *sequencer) deadline() time.Time {
	var due []time.Time
	if s.open != nil {
		due = append(due, s.closesAt(s.open))
	}
	if len(s.waiting) > 0 {
		r := s.waiting[0]
		due = append(due, r.created.Add(s.maxWait(r)))
		if s.open == nil && r.recorded {
			due = append(due, s.quietUntil)
		}
	}
	if len(due) == 0 {
		return time.Time{}
	}
	return slices.MinFunc(due, time.Time.Compare)
}

// closesAt returns when the open request is closed. After a fault it keeps the station until images have stopped.
func (s *sequencer) closesAt(r *request) time.Time {
	switch {
	case !r.complete():
		return r.armed.Add(r.timeout)
	case r.fault == "", r.lastImage.After(r.armed.Add(r.timeout + s.settle)): // a free-running camera never settles
		return r.lastImage
	}
	return r.lastImage.Add(s.settle)
}

// maxWait is how long a request may wait: as long as a missed trigger just before it keeps the station.
func (s *sequencer) maxWait(r *request) time.Duration {
	return max(r.timeout, s.timeout) + s.timeout + s.settle
}

// advance closes the open request if it is due, and arms the waiting one or lets it expire.
func (s *sequencer) advance(now time.Time) {
	if s.open != nil && s.open.fault != "" {
		s.delayWaiting(s.open.fault)
	}
	if s.open != nil && !now.Before(s.closesAt(s.open)) {
		s.finish(now)
	}
	quiet := now.Before(s.quietUntil)
	if quiet {
		s.delayWaiting(s.quietFor)
	}
	for len(s.waiting) > 0 {
		r := s.waiting[0]
		free := s.open == nil && !quiet && r.recorded
		switch {
		// On a moving belt its part has gone by. To arm it would be the next missed trigger, and so on for ever.
		case free && r.delay != "" && !r.retry:
			s.cancel(r, r.delay, now)
		case free:
			s.arm(now)
			if r.fault != "" {
				s.delayWaiting(r.fault)
			}
		case !now.Before(r.created.Add(s.maxWait(r))):
			why := fmt.Sprintf("the request was not armed within %v: see assay status", s.maxWait(r))
			s.cancel(r, cmp.Or(r.delay, why), now)
		default:
			return
		}
	}
}

// delayWaiting notes that a fault keeps the waiting requests from being armed.
func (s *sequencer) delayWaiting(fault string) {
	for _, r := range s.waiting {
		r.delay = cmp.Or(r.delay, "the request expired unarmed, during this fault: "+fault)
	}
}

// arm gives the station to the first waiting request.
func (s *sequencer) arm(now time.Time) {
	r := s.waiting[0]
	s.waiting = s.waiting[1:]
	s.open = r
	r.armed = now
	s.history = append(s.history[max(0, len(s.history)+1-maxHistory):], r)
	s.changed = append(s.changed, r)
	if now.Before(s.suspectUntil) {
		s.fail(r, "an image without a request came just before this part, so its images may show another one: "+
			"inspect it again", now)
	}
	s.suspectUntil = time.Time{}
}

// finish closes the open request, which is due.
func (s *sequencer) finish(now time.Time) {
	switch r := s.open; {
	case !r.complete():
		why := fmt.Sprintf("an image did not arrive within %v: "+
			"check the trigger, and that the camera sends to this node without a run id", r.timeout)
		s.abandon(why, now, min(r.timeout, s.timeout)+s.settle) // it may only be late
	case r.fault != "" && now.Sub(r.lastImage) < s.settle:
		s.abandon("images keep coming: set the camera to triggered mode", now, s.settle)
	default:
		s.close(now)
	}
}

func (s *sequencer) close(now time.Time) {
	s.changed = append(s.changed, s.open)
	s.open.closed = now
	s.open = nil
}

// abandon closes the open request, and keeps the station quiet while images of it may still come.
func (s *sequencer) abandon(why string, now time.Time, quiet time.Duration) {
	s.quietUntil = now.Add(quiet)
	s.quietFor = why
	s.fail(s.open, why, now)
	s.close(now)
}

// reach is how long after an image without a request the next request is in doubt.
func (s *sequencer) reach() time.Duration { return max(s.timeout, s.settle) }

func (s *sequencer) fail(r *request, why string, now time.Time) {
	if r.fault == "" {
		r.fault = why
		r.faultAt = now
		s.changed = append(s.changed, r)
		s.faulted = append(s.faulted, r)
	}
}

// assign returns the request that an image belongs to, or nil.
func (s *sequencer) assign(im image, now time.Time) *request {
	s.advance(now)
	r := s.open
	if r == nil || im.earliest.Before(r.armed) {
		s.handleStrayImage(
			im,
			"an image was taken without a request, and may show this part or its neighbour: "+
				"trigger once per part, after armed",
			now,
		)
		return nil
	}
	if !r.next.IsZero() && im.exposed.After(r.next.Add(triggerDelay)) {
		s.fail(r, "an image was exposed after the next request, and may show that part: "+
			"trigger only while armed, and make the next request after the last trigger", now)
	}
	why := ""
	switch {
	case r.complete() || slices.Contains(r.views, im.view):
		why = "an extra image arrived, and may show this part or its neighbour: trigger once per part, after armed"
	case im.serial != "" && im.serial != r.serial:
		why = fmt.Sprintf(
			"the camera states serial %q and the request %q: let the camera send none, or the same",
			im.serial,
			r.serial,
		)
	default:
		r.views = append(r.views, im.view)
	}
	if why != "" && r.fault == "" {
		for _, neighbour := range s.history[max(0, len(s.history)-2):] {
			s.fail(neighbour, why, now)
		}
	}
	if r.complete() && !im.exposed.IsZero() { // it does not prolong the pause; see stray
		r.frames++
		return r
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
		s.handleStrayImage(image{earliest: now, latest: now}, why, now)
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

// handleStrayImage fails the requests on both sides of an image that belongs to none.
func (s *sequencer) handleStrayImage(im image, why string, now time.Time) {
	if im.latest.Before(s.started) { // spooled during a restart
		return
	}
	from := s.earliest(im)
	until := im.latest.Add(s.reach())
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
	// A sensor goes on triggering during a fault. Its images must not renew the fault for ever.
	switch last, settled := s.last, now.Add(s.settle); {
	case now.Before(s.quietUntil):
		// Images with a known exposure need no pause: their time shows to which request they belong.
		if im.exposed.IsZero() && settled.After(s.quietUntil) {
			s.quietUntil = settled
		}
	case last != nil && last.expired() && last.created.Before(im.latest) && im.latest.Sub(last.created) < s.reach():
		// It shows the part of that request, so the next part was not triggered early.
	case s.open == nil && until.After(s.suspectUntil):
		s.suspectUntil = until
	}
}

// earliest bounds an image's doubt, so that one of unknown age does not void the whole history.
func (s *sequencer) earliest(im image) time.Time {
	return im.latest.Add(-min(im.latest.Sub(im.earliest), s.reach()))
}
