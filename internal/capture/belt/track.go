package belt

import (
	"math"
	"time"
)

// track follows one part. While the part is not seen, its track moves on with the belt.
type track struct {
	// sighting is the part's last box, moved by what the belt has travelled since.
	sighting
	id     int
	seenAt time.Duration // seenAt is when the part came into view.
	// slipAlong and slipAcross say how the part's motion differs from the belt's, as shares of the belt's shift. They
	// allow for perspective, in which a near part moves faster than a far one.
	slipAlong, slipAcross float64
	hits                  int // hits is the number of frames in which the part was seen.
	missed                int // missed is the number of frames since the part was last seen.
	// travel is how far the part was seen to move along the belt, which is negative after a reversal.
	travel float64
	// hasEntered is true once the track has moved like a part, so that it is no stray box.
	hasEntered bool
	// isLate is true if the part was first seen behind the line.
	isLate bool
	// isDone is true if the part needs no record any more.
	isDone bool
}

// motion returns how far the part moves if the belt moves by `shift`.
func (k *track) motion(shift float64) (along, across float64) {
	return shift * (1 + k.slipAlong), shift * k.slipAcross
}

// coast moves a track for which a frame has no box.
func (k *track) coast(shift float64) {
	k.extent = k.moved(k.motion(shift))
	k.missed++
}

// follow moves the track onto its box `s`, which is that of the pair p.
func (k *track) follow(p pair, s sighting, shift, partLength float64) {
	// Learn nothing from the jitter of a belt that stands still.
	if k.missed == 0 && !k.isCut() && !s.isCut() && math.Abs(shift) > partLength/12 {
		// This is a normalised least-mean-squares step.
		along, across := k.motion(shift)
		rate := 0.2 * shift / (shift*shift + partLength*partLength/25)
		k.slipAlong = min(max(k.slipAlong+rate*(p.along-along), -0.5), 2)
		k.slipAcross = min(max(k.slipAcross+rate*(p.across-across), -1), 1)
	}
	if k.missed == 0 {
		k.travel += p.along
	}
	k.sighting = s
	k.hits++
	k.missed = 0
	k.hasEntered = k.hasEntered || k.hits >= 3 && math.Abs(k.travel) >= partLength/3
	// A part that comes from behind the line has crossed that line before.
	k.isDone = k.isDone || k.isLate && k.travel <= -partLength/3
}

// isStray reports whether the track's few boxes were probably no part.
func (k *track) isStray() bool { return !k.hasEntered && !k.isDone && k.missed > min(k.hits, 3) }

// showsSamePart reports whether two tracks lie on one part, as after the detector has given that part two boxes.
func (k *track) showsSamePart(other *track) bool {
	shared := k.sharedArea(other.extent)
	return k != other && shared > 0.55*(k.area()+other.area()-shared)
}
