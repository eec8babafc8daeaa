package belt

import (
	"cmp"
	"math"
	"slices"
)

// This file finds out how far the belt has moved between two frames, and which box belongs to which track. All parts
// share that shift, so every pair of a track and a box votes for one, as in a Hough transform.

const (
	// gate is how far a box may lie from its predicted place, in sizes of the part. wideGate applies to the boxes that
	// are left over, so that a track survives a box that is badly placed.
	gate, wideGate = 0.6, 0.9
	// closeGate is the distance up to which a pair is evidence that the shift is right.
	closeGate = 0.3
	// longGap is the reach of the belt, in lengths of a part, beyond which perspective spoils the predicted places.
	longGap = 1.5
	// minVotes is the weighted vote that a shift needs. One box that lies exactly at its predicted place gives 1.
	minVotes = 0.3
	// rivalShare is the share of the winner's votes from which another possible shift makes the match ambiguous.
	rivalShare = 0.8
	// shiftsPerLength is the number of shifts that are tried within one length of a part.
	shiftsPerLength = 20
)

// pair is a track and a box that may show the same part.
type pair struct {
	track *track
	box   int
	// along and across say how far the box lies from the track, and `length` and `width` are the size of the part.
	along, across, length, width float64
}

func (g geometry) newPair(k *track, box int, s sighting) pair {
	p := pair{
		track:  k,
		box:    box,
		along:  s.centre() - k.centre(),
		across: s.lane() - k.lane(),
		length: max(k.length(), s.length()),
		width:  max(k.width(), s.width()),
	}
	// The centre of a cut box moves at half the belt's speed, so follow the edge that is inside the view.
	cutBack := k.cutBack || s.cutBack
	cutFront := k.cutFront || s.cutFront
	switch {
	case cutBack && !cutFront:
		p.along = s.front - k.front
		p.length = max(p.length, g.partLength/2)
	case cutFront && !cutBack:
		p.along = s.back - k.back
		p.length = max(p.length, g.partLength/2)
	}
	return p
}

// distance returns how far the box lies from the track after a shift of the belt, in sizes of the part.
func (p pair) distance(shift float64) float64 {
	along, across := p.track.motion(shift)
	along = (p.along - along) / p.length
	across = (p.across - across) / p.width
	return math.Sqrt(along*along + across*across)
}

// shift returns the shift of the belt that lays the track on the box.
func (p pair) shift() float64 { return p.along / (1 + p.track.slipAlong) }

// match says how the tracks continue in a frame.
type match struct {
	shift float64
	// isMeasured is false if no box supports the shift, which is then only the expected one.
	isMeasured bool
	// isAmbiguous is true if another shift that the belt could have made fits about as well. That happens if evenly
	// spaced parts may have moved by a whole pitch.
	isAmbiguous bool
	pairs       []pair // Each track and each box is in at most one pair.
}

// match relates the tracks to the boxes. The belt is expected to have moved by `expected`, and its highest speed allows
// it to move by `reach`.
func (g geometry) match(tracks []*track, boxes []sighting, expected, reach float64) match {
	var pairs []pair // sorted by track
	for _, k := range tracks {
		for i, s := range boxes {
			// Look beyond the highest speed, so that a belt that is too fast is noticed.
			p := g.newPair(k, i, s)
			if math.Abs(p.shift()) < reach+1.2*g.partLength && math.Abs(p.across) < p.width+reach/2 {
				pairs = append(pairs, p)
			}
		}
	}
	m := g.vote(pairs, expected, reach)
	m.pairs = assign(pairs, boxes, m.shift)
	// The votes have found the shift only roughly. The median of the pairs is exact, and ignores a bad box.
	var shifts []float64
	for _, p := range m.pairs {
		if p.track.missed == 0 {
			shifts = append(shifts, p.shift())
		}
	}
	if n := len(shifts); n > 0 && m.isMeasured {
		slices.Sort(shifts)
		m.shift = (shifts[(n-1)/2] + shifts[n/2]) / 2
	}
	return m
}

// vote returns the shift that lays the most tracks on boxes. Among similar ones, the nearest to `expected` wins.
func (g geometry) vote(pairs []pair, expected, reach float64) match {
	step := g.partLength / shiftsPerLength
	var shifts []float64
	for _, p := range pairs {
		shifts = append(shifts, math.Round(p.shift()/step)*step)
	}
	slices.Sort(shifts)
	shifts = slices.Compact(shifts)

	m := match{shift: expected}
	votes := make([]float64, len(shifts))
	best, bestVotes := minVotes, 0.0
	for i, shift := range shifts {
		votes[i] = countVotes(pairs, shift)
		surprise := (shift - expected) / (g.partLength + reach/2)
		weighted := votes[i] / (1 + 2*surprise*surprise)
		if math.Abs(shift) > reach+step {
			weighted *= 0.7
		}
		if weighted > best {
			best = weighted
			bestVotes = votes[i]
			m = match{shift: shift, isMeasured: true}
		}
	}
	// Between two frames, a belt is assumed to keep its direction, but it may stop or reach its highest speed.
	least, most := -step, reach+step
	if expected < -step {
		least, most = -most, -least
	}
	for i, shift := range shifts {
		isRival := shift >= least && shift <= most && math.Abs(shift-m.shift) > gate*g.partLength
		m.isAmbiguous = m.isAmbiguous || m.isMeasured && isRival && votes[i] >= rivalShare*bestVotes
	}
	return m
}

// countVotes adds up how well each track fits its nearest box after a shift. The pairs must be sorted by track.
func countVotes(pairs []pair, shift float64) (votes float64) {
	nearest := gate
	for i, p := range pairs {
		nearest = min(nearest, p.distance(shift))
		if i+1 < len(pairs) && pairs[i+1].track == p.track {
			continue
		}
		// A track that has never moved may be a mark beside the belt, and one that is not seen may be gone.
		weight := 1.0
		if !p.track.hasEntered || p.track.missed > 0 {
			weight = 0.7
		}
		votes += weight * (1 - nearest/gate)
		nearest = gate
	}
	return votes
}

// assign picks the pairs that belong together, nearest first.
func assign(pairs []pair, boxes []sighting, shift float64) (assigned []pair) {
	pairs = slices.DeleteFunc(pairs, func(p pair) bool {
		if p.track.hasEntered && boxes[p.box].isSure {
			return p.distance(shift) >= wideGate
		}
		return p.distance(shift) >= gate
	})
	slices.SortStableFunc(pairs, func(a, b pair) int { return cmp.Compare(a.distance(shift), b.distance(shift)) })
	hasBox := map[*track]bool{}
	hasTrack := make([]bool, len(boxes))
	for _, p := range pairs {
		if !hasBox[p.track] && !hasTrack[p.box] {
			hasBox[p.track] = true
			hasTrack[p.box] = true
			assigned = append(assigned, p)
		}
	}
	return assigned
}

// leftOver returns the tracks that should be in view but have no box, and the sure, whole boxes that have no track.
func (g geometry) leftOver(m match, tracks []*track, boxes []sighting) (vanished []*track, appeared []sighting) {
	for _, k := range tracks {
		isPaired := slices.ContainsFunc(m.pairs, func(p pair) bool { return p.track == k })
		if !isPaired && k.missed == 0 && g.shows(k.moved(k.motion(m.shift))) {
			vanished = append(vanished, k)
		}
	}
	for i, s := range boxes {
		isPaired := slices.ContainsFunc(m.pairs, func(p pair) bool { return p.box == i })
		if !isPaired && s.isSure && !s.isCut() {
			appeared = append(appeared, s)
		}
	}
	return vanished, appeared
}

// explains reports whether a match accounts for most of what both frames show. It does not if parts have vanished in the
// middle of the view while others have appeared there. The belt can have moved by `reach`.
func (g geometry) explains(m match, tracks []*track, boxes []sighting, reach float64) bool {
	lost, found := g.leftOver(m, tracks, boxes)
	// After a long gap, even a single part that has vanished may be one that has appeared, and would be counted twice.
	if reach > longGap*g.partLength && len(lost) > 0 && len(found) > 0 {
		return false
	}
	vanished := len(slices.DeleteFunc(lost, (*track).isCut))
	appeared := len(slices.DeleteFunc(found, func(s sighting) bool { return !g.shows(s.moved(-m.shift, 0)) }))
	// On a full belt, every track finds some box after any shift, so a pair that fits loosely counts against the match.
	var loose int
	for _, p := range m.pairs {
		if p.track.missed == 0 && p.distance(m.shift) > closeGate {
			loose++
		}
	}
	return vanished+loose == 0 || appeared+loose == 0 || vanished+appeared+loose <= len(m.pairs)-loose
}
