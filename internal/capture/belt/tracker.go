package belt

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// frozenAfter is how long any live camera may repeat one image. A sensor's noise changes every image, but an encoder
	// can hide that noise for some seconds.
	frozenAfter = 10 * time.Second
	// A camera's frames usually differ once firstChanges of them have differed although no part was moving. After a
	// repeat that did no harm, laterChanges such frames must differ.
	firstChanges, laterChanges = 10, 1000
)

var (
	frozenCause   = cause{inspection.UnobservedFrozen, "the camera repeats one image: restart the camera or its driver"}
	reversalCause = cause{
		inspection.UnobservedReversal,
		"the belt ran backwards until counted parts had left the image",
	}
)

// Observation is what the detector has found in one frame.
type Observation struct {
	// Time is when the frame was taken, from any origin. If it goes back, the tracker starts anew, as for another video.
	Time  time.Duration
	Boxes []inspection.Candidate // Boxes are in px of the small frame.
	// IsRepeated is true if a live camera's frame is identical to the one before.
	IsRepeated bool
}

// Part is a part that needs a record.
type Part struct {
	ID  int            // ID is that of the part's Track.
	Box inspection.Box // Box is in px of the camera's frame.
	Cut bool           // Cut is true if the border of the belt's box hides some of the part.
	// SeenAt is the Observation.Time at which the part came into view.
	SeenAt time.Duration
	// Others has the boxes of the other parts in view, so that their codes are not taken for this part's.
	Others []inspection.Box
}

// Track is a part that is being followed.
type Track struct {
	ID  int
	Box inspection.Box // Box is in px of the camera's frame.
	// Seen is false if the last frame had no box for the part, so that Box is only predicted.
	Seen bool
	// Counted is true if the part has its record, or had already passed the line when the tracker started.
	Counted bool
}

// Events lists what must be recorded after a call of a Tracker.
type Events struct {
	// Parts have passed the line, and are visible in the frame that was just observed.
	Parts []Part
	// Unjudged lists the parts that have entered, but were lost before a window could be cut.
	Unjudged []Part
	Periods  []Period
}

// Tracker follows a detector's boxes along a belt, and gives each part one record. It needs no pixels, and its memory
// depends only on the number of parts in view. It is not safe for concurrent use.
type Tracker struct {
	geometry
	tracks []*track
	lastID int
	events Events // events collects the outcome of the current call.

	hasTime bool
	// seenAt is the time up to which the belt was observed, and changedAt is the time of the last frame that was no
	// repeat. latest also includes the frames without boxes.
	seenAt, changedAt, latest time.Duration
	// changesNeeded is the number of frames that must still differ before a repeat counts as a lost frame.
	changesNeeded int
	isRepeating   bool // isRepeating is true if the last frame was a repeat.
	// isFollowing is false at the start, and after the tracks had to be given up.
	isFollowing bool
	// gap says why the frames since seenAt have no boxes. It is zero if there is no such frame.
	gap cause
	// wasUnexplained is true if the boxes of the last frame did not fit the tracks, and wasAmbiguous is true if they
	// fitted in two ways.
	wasUnexplained, wasAmbiguous bool

	speed    float64 // px per second
	hasSpeed bool
	// position is how far the belt was seen to move since the tracks were started, and `farthest` is its maximum.
	position, farthest float64
	turnedAt           time.Duration // turnedAt is when the belt was last at its farthest position.
	// A counted part that runs backwards out of the view will return as a new one. isRewound is then true until the belt
	// has moved clearly beyond rewoundFrom, the position at which it had turned.
	isRewound   bool
	rewoundFrom float64

	periods periodLog
}

// NewTracker returns a tracker for a valid belt, which must not be changed afterwards.
func NewTracker(b *inspection.Belt) *Tracker {
	return &Tracker{geometry: newGeometry(b), changesNeeded: firstChanges}
}

// SetBelt continues with another belt, as after a new release of the product. The tracks stay unless the camera's frames
// or the direction have changed.
func (t *Tracker) SetBelt(b *inspection.Belt) Events {
	if b.Direction != t.belt.Direction || b.FrameSize != t.belt.FrameSize {
		t.gap = cause{inspection.UnobservedImage, "the belt's direction or the size of its frames was changed"}
		t.giveUpTracks()
		t.hasSpeed = false
		t.noteDoubt(t.seenAt, t.latest, t.gap)
	}
	if b.Box != t.belt.Box {
		// A larger view may show counted parts again.
		t.position, t.farthest, t.rewoundFrom = 0, t.farthest-t.position, t.rewoundFrom-t.position
	}
	t.geometry = newGeometry(b)
	return t.takeEvents()
}

// Speed returns the belt's recent speed in px per second. It is negative while the belt runs backwards.
func (t *Tracker) Speed() float64 { return t.speed }

// Tracks returns the parts that are being followed.
func (t *Tracker) Tracks() []Track {
	all := make([]Track, len(t.tracks))
	for i, k := range t.tracks {
		all[i] = Track{ID: k.id, Box: t.boxOf(k.extent), Seen: k.missed == 0, Counted: k.isDone}
	}
	return all
}

// Step takes the boxes of the next frame.
func (t *Tracker) Step(o Observation) Events {
	t.setTime(o.Time)
	if o.IsRepeated && (t.gap == cause{} || t.gap == frozenCause) {
		t.stepRepeated(o.Time)
		return t.takeEvents()
	}
	boxes := t.sightingsOf(o.Boxes)
	t.checkGap(o.Time)
	if t.isFollowing {
		t.follow(boxes, o.Time)
	}
	t.noteChange(len(boxes) == 0 || t.hasSpeed && math.Abs(t.speed) < t.belt.MaxSpeed/20)
	if !t.isFollowing {
		t.start(boxes)
	}
	t.seenAt = o.Time
	t.changedAt = o.Time
	t.gap = cause{}
	return t.takeEvents()
}

// Miss notes that there are no boxes for the frame at the given time. The gap becomes an unobserved period only if a part
// could have crossed the line in it.
func (t *Tracker) Miss(at time.Duration, reason inspection.UnobservedReason, detail string) Events {
	t.setTime(at)
	t.gap = cmp.Or(t.gap, cause{reason, detail})
	t.checkGap(at)
	return t.takeEvents()
}

// End finishes a video. The parts before the line get no record, because they cross it after the video's end.
func (t *Tracker) End() Events {
	t.end()
	return t.takeEvents()
}

// Interrupt is like End, but for a belt that runs on. Every part that has entered without a record becomes unjudged.
func (t *Tracker) Interrupt() Events {
	for _, k := range t.tracks {
		t.noteUnjudged(k)
	}
	return t.End()
}

func (t *Tracker) end() {
	if t.gap != (cause{}) && len(t.tracks) > 0 {
		t.noteDoubt(t.seenAt, t.latest, t.gap)
	}
	t.giveUpTracks()
	t.periods.close(&t.events)
	t.gap = cause{}
	t.hasTime = false
}

func (t *Tracker) setTime(now time.Duration) {
	if t.hasTime && now < t.latest {
		t.end()
	}
	if !t.hasTime {
		t.hasTime = true
		t.seenAt = now
		t.changedAt = now
	}
	t.latest = now
}

func (t *Tracker) takeEvents() Events {
	t.periods.reportGrowth(t.latest, &t.events)
	events := t.events
	t.events = Events{}
	return events
}

// reach returns how far the belt can move in a time.
func (t *Tracker) reach(d time.Duration) float64 { return t.belt.MaxSpeed * d.Seconds() }

// timeFor is the inverse of reach.
func (t *Tracker) timeFor(distance float64) time.Duration {
	return time.Duration(distance / t.belt.MaxSpeed * float64(time.Second))
}

// noteDoubt makes a time unobserved. It adds a margin, because the parts next to the line are affected too.
func (t *Tracker) noteDoubt(from, to time.Duration, why cause) {
	margin := t.timeFor(t.partLength / 2)
	t.periods.add(max(from-margin, min(from, 0)), to+margin, t.timeFor(t.approach()), why, &t.events)
}

// checkGap gives up the tracks if a part could have come from outside the view to the line since the last observed frame.
// A shorter gap is bridged, provided that the boxes after it leave no doubt.
func (t *Tracker) checkGap(now time.Duration) {
	if t.reach(now-t.seenAt) > t.approach() || t.gap.reason == inspection.UnobservedFrozen {
		t.noteDoubt(t.seenAt, now, t.causeOfGap(now))
		t.giveUpTracks()
	}
}

func (t *Tracker) causeOfGap(now time.Duration) cause {
	return cmp.Or(t.gap, cause{
		inspection.UnobservedLostFrames,
		fmt.Sprintf("no frame came for %v: check the camera, or raise its frame rate",
			(now - t.seenAt).Round(time.Millisecond)),
	})
}

// noteChange learns from a frame that differs from the one before whether the camera's frames usually differ.
func (t *Tracker) noteChange(isStill bool) {
	switch {
	case t.isRepeating && t.isFollowing:
		t.changesNeeded = laterChanges
	case isStill:
		t.changesNeeded = max(t.changesNeeded-1, 0)
	}
	t.isRepeating = false
}

// stepRepeated handles a frame that is identical to the one before, and so says nothing new.
func (t *Tracker) stepRepeated(now time.Duration) {
	t.isRepeating = true
	usuallyDiffers := t.changesNeeded == 0
	switch {
	case now-t.changedAt >= frozenAfter, usuallyDiffers && t.reach(now-t.changedAt) > t.approach():
		t.seenAt = t.changedAt
		t.gap = frozenCause
		t.checkGap(now)
	case t.reach(now-t.seenAt) > t.approach()/2:
		// Take it for a belt that stands still. If the camera hangs instead, the next new image will not fit the tracks.
		t.seenAt = now
		t.speed = 0
	}
}

// giveUpTracks forgets all parts. Those behind the line without a record become unjudged, because they crossed it before
// the doubt began.
func (t *Tracker) giveUpTracks() {
	for _, k := range t.tracks {
		if k.centre() >= t.line {
			t.noteUnjudged(k)
		}
	}
	t.tracks = nil
	t.isFollowing = false
}

func (t *Tracker) noteUnjudged(k *track) {
	if k.hasEntered && !k.isDone {
		k.isDone = true
		t.events.Unjudged = append(t.events.Unjudged, t.partOf(k))
	}
}

func (t *Tracker) partOf(k *track) Part {
	part := Part{ID: k.id, Box: t.boxOf(k.extent), Cut: k.isCut(), SeenAt: k.seenAt}
	for _, o := range t.tracks {
		if o != k && !k.showsSamePart(o) {
			part.Others = append(part.Others, t.boxOf(o.extent))
		}
	}
	return part
}

// start begins new tracks.
func (t *Tracker) start(boxes []sighting) {
	t.isFollowing = true
	t.wasUnexplained = false
	t.isRewound = false
	t.position, t.farthest, t.turnedAt = 0, 0, t.latest
	for _, s := range boxes {
		t.addTrack(s)
	}
}

// addTrack starts a track for a box that belongs to none.
func (t *Tracker) addTrack(s sighting) {
	if !s.isSure || len(t.tracks) >= 2*inspection.MaxPartBoxes {
		return
	}
	t.lastID++
	k := &track{sighting: s, id: t.lastID, seenAt: t.latest, hits: 1, isLate: s.centre() >= t.line}
	// A part that is first seen behind the line gets a record only if it may lack one. That is not so if it crossed before
	// the tracks were started, or if a reversal has brought it back.
	crossedBeforeStart := s.centre()-t.line >= t.position
	k.isDone = k.isLate && (crossedBeforeStart || s.cutFront || t.farthest-t.position > t.partLength/4)
	t.tracks = append(t.tracks, k)
}

// follow continues the tracks with the boxes of a frame, or gives them up if the boxes do not fit.
func (t *Tracker) follow(boxes []sighting, now time.Duration) {
	elapsed := now - t.seenAt
	reach := t.reach(elapsed)
	expected := reach / 2
	if t.hasSpeed {
		expected = t.speed * elapsed.Seconds()
	}
	m := t.match(t.tracks, boxes, expected, reach)
	if !t.checkMatch(m, boxes, now) {
		t.giveUpTracks()
		return
	}
	if m.isMeasured && elapsed > 0 {
		t.measureSpeed(m.shift / elapsed.Seconds())
		t.position += m.shift
		t.farthest = max(t.farthest, t.position)
		if t.farthest-t.position < t.partLength/10 {
			t.turnedAt = now
		}
		if math.Abs(m.shift) > t.partLength/2 && math.Abs(t.speed) > 1.1*t.belt.MaxSpeed {
			t.noteDoubt(t.seenAt, now, t.tooFast())
		}
	}
	t.moveTracks(m, boxes)
	t.dropTracks()
	t.checkReversal(m, now)
	t.judgeTracks()
}

func (t *Tracker) tooFast() cause {
	return cause{inspection.UnobservedTooFast, fmt.Sprintf(
		"the parts move too far between two frames for a highest speed of %.0f px/s: "+
			"slow the belt down, or raise that speed and the camera's frame rate", t.belt.MaxSpeed)}
}

// checkMatch notes a period if the match may have confused two parts. It returns false if the match is of no use.
func (t *Tracker) checkMatch(m match, boxes []sighting, now time.Duration) bool {
	afterRepeats := t.changedAt < t.seenAt
	afterGap := t.reach(now-t.seenAt) > gate*t.partLength
	why := t.tooFast()
	if afterRepeats {
		why = frozenCause
	} else if afterGap {
		why = t.causeOfGap(now)
	}
	isUnexplained := !t.explains(m, t.tracks, boxes, t.reach(now-t.seenAt))
	// In a single frame among good ones, the detector is more likely to be wrong than the tracks.
	isLost := isUnexplained && (afterRepeats || afterGap || t.wasUnexplained)
	isAmbiguous := m.isAmbiguous && !afterRepeats
	// A wrong guess would count parts twice. But if every frame is ambiguous, guessing is better than judging no part.
	isLost = isLost || isAmbiguous && !t.wasAmbiguous
	t.wasAmbiguous = isAmbiguous
	if isLost || isAmbiguous {
		from := t.changedAt
		if t.wasUnexplained {
			from -= now - t.seenAt
		}
		t.noteDoubt(from, now, why)
	}
	t.wasUnexplained = isUnexplained
	return !isLost
}

func (t *Tracker) measureSpeed(speed float64) {
	if t.hasSpeed {
		speed = (t.speed + speed) / 2
	}
	t.speed = speed
	t.hasSpeed = true
}

func (t *Tracker) moveTracks(m match, boxes []sighting) {
	// Without a measurement, do not let the jitter of a belt that stands still carry the tracks away.
	if !m.isMeasured && math.Abs(t.speed) < t.belt.MaxSpeed/20 {
		m.shift = 0
	}
	for _, k := range t.tracks {
		if i := slices.IndexFunc(m.pairs, func(p pair) bool { return p.track == k }); i >= 0 {
			k.follow(m.pairs[i], boxes[m.pairs[i].box], m.shift, t.partLength)
		} else {
			k.coast(m.shift)
		}
	}
	for i, s := range boxes {
		if !slices.ContainsFunc(m.pairs, func(p pair) bool { return p.box == i }) {
			t.addTrack(s)
		}
	}
}

// dropTracks ends the tracks that are not seen and have left the view, and those that were no part of their own.
func (t *Tracker) dropTracks() {
	var kept []*track
	for _, k := range t.tracks {
		twin := slices.IndexFunc(t.tracks, func(o *track) bool { return o.missed == 0 && k.showsSamePart(o) })
		switch {
		case k.missed == 0:
			kept = append(kept, k)
		case k.isStray():
		case twin >= 0:
			// Only a new track takes over the mark. An older one is another part, onto which this track has drifted.
			if other := t.tracks[twin]; other.id > k.id && other.hits <= k.missed+1 {
				other.isDone = other.isDone || k.isDone
			}
		case k.back >= t.view.front:
			t.noteUnjudged(k)
		case k.front > t.view.back:
			kept = append(kept, k)
		case k.isDone && !t.isRewound:
			t.noteDoubt(t.turnedAt, t.latest, reversalCause)
			t.isRewound = true
			t.rewoundFrom = t.farthest
		}
	}
	t.tracks = kept
}

// checkReversal makes the time unobserved in which a belt moves that has run backwards too far.
func (t *Tracker) checkReversal(m match, now time.Duration) {
	regained := t.position - t.rewoundFrom
	if regained > t.approach() || len(t.tracks) == 0 && regained > -t.partLength/2 {
		t.isRewound = false
	}
	if t.isRewound && len(t.tracks) > 0 && (math.Abs(m.shift) > t.partLength/shiftsPerLength || t.isAnyDue()) {
		t.noteDoubt(t.seenAt, now, reversalCause)
	}
}

func (t *Tracker) isAnyDue() bool { return slices.ContainsFunc(t.tracks, t.isDue) }

// isDue reports whether a window of the part should be cut from the current frame.
func (t *Tracker) isDue(k *track) bool {
	// A long part may still be coming into view when the centre of its box passes the line.
	isArriving := k.cutBack && !k.cutFront
	isPart := k.hasEntered || !k.isLate && k.hits >= 2
	return !k.isDone && k.missed == 0 && k.centre() >= t.line && isPart && !isArriving
}

// judgeTracks records the parts that have passed the line.
func (t *Tracker) judgeTracks() {
	for _, k := range t.tracks {
		if !t.isDue(k) {
			continue
		}
		k.isDone = true
		// After a long reversal, the parts that cross before the belt is back have their record already. The margin
		// errs towards a missing record, because that part then lies within the period.
		isBack := t.isRewound && t.position-(k.centre()-t.line) < t.rewoundFrom+t.partLength/2
		hasTwin := slices.ContainsFunc(t.tracks, func(o *track) bool {
			return o.isDone && o.missed == 0 && k.showsSamePart(o)
		})
		if !isBack && !hasTwin {
			t.events.Parts = append(t.events.Parts, t.partOf(k))
		}
	}
}
