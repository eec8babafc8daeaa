package gauge

import (
	"errors"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

type threadKeys struct {
	// The distance from one crest to the next. The value `pitch` is the single pitch that differs most from this
	// distance. Values: in `unit`. Required.
	Pitch float64 `yaml:"pitch"`
	// How far each single pitch may be above or below `pitch`. Values: in `unit`, less than half of `pitch`. Required.
	PitchTolerance float64 `yaml:"pitch_tolerance"`
	// The largest diameter over the roots, or minor diameter, that passes. Values: in `unit`. Required.
	MaxRoot float64 `yaml:"max_root"`
	// The number of whole crests on each side within the region. One more or one fewer passes, because the number
	// depends on how the screw is turned. Values: 3 to 10000. Required.
	Crests int `yaml:"crests"`
}

// These are the names of a thread's values.
const (
	lowestCrest  = "lowest_crest"
	highestCrest = "highest_crest"
	highestRoot  = "highest_root"
	threadPitch  = "pitch"
	crestCount   = "crests"
)

const (
	minCrests = 3
	// jawPitches is the length over which one crest and one root are measured, in pitches. It is a little more than 1,
	// so that the length includes a crest and a root wherever it begins.
	jawPitches = 1.15
)

func (g *checker) parseThread(gauge recipe.Settings) {
	const key = "thread"
	switch {
	case !gauge.Has(key):
		return
	case g.measure != largestWidth:
		gauge.Fail(key, "write measure: largest_width", "a thread is measured over its crests")
		return
	case gauge.IsText(key):
		gauge.Choice(key, none)
		return
	}
	s := gauge.Mapping(key, threadKeys{})
	s.Require("pitch", "write the distance from one crest to the next")
	s.Require("pitch_tolerance", "write how far a single pitch may differ")
	s.Require("max_root", "write the largest minor diameter")
	s.Require("crests", "write the number of whole crests on one side within the region")
	g.thread = &threadKeys{
		Pitch:          s.Number("pitch", shortest, longest),
		PitchTolerance: s.Number("pitch_tolerance", shortest, longest),
		MaxRoot:        s.Number("max_root", shortest, longest),
		Crests:         int(s.Number("crests", minCrests, 10_000)),
	}
	if g.thread.Pitch > 0 && 2*g.thread.PitchTolerance >= g.thread.Pitch {
		s.Fail("pitch_tolerance", "keep it below half of the pitch", "a thread of another pitch would pass")
	}
	if g.limits.min == nil {
		gauge.Fail(key, "add min, the smallest major diameter", "without a lower limit, stripped crests would pass")
	}
}

// crestsOf finds the whole crests of a profile. A crest lies midway between the points at which its two flanks cross
// half of the thread's height, because the flanks can be located more exactly than a flat tip.
func crestsOf(profile []spot) (crests []spot) {
	const minHysteresisPx = 0.75 // The noise of a plain shank stays below this.
	heights := lengthsOf(profile)
	root := vision.Binned.QuantileInPlace(heights, 0.1)
	tip := vision.Binned.QuantileInPlace(heights, 0.9)
	middle := (root + tip) / 2
	hysteresis := max((tip-root)/4, minHysteresisPx)
	var crossing, state float64
	var rise *spot
	for i, s := range profile {
		if before := profile[max(i-1, 0)]; (before.px > middle) != (s.px > middle) {
			crossing = mix(before.along, s.along, (middle-before.px)/(s.px-before.px))
		}
		next := signOf(s.px-middle, hysteresis)
		switch {
		case next == 0 || next == state:
			continue
		case state < 0:
			rise = &spot{along: crossing, contacts: s.contacts}
		case rise != nil:
			crests = append(crests, spot{along: (rise.along + crossing) / 2, contacts: rise.contacts})
		}
		state = next
	}
	return crests
}

func lengthsOf(spots []spot) []float64 {
	lengths := make([]float64, len(spots))
	for i, s := range spots {
		lengths[i] = s.px
	}
	return lengths
}

// pitchesOf returns the distances between neighbouring crests on both sides of a thread, and each side's number of
// crests.
func pitchesOf(a, b *edge) (pitches []spot, counts [2]int) {
	for side, profile := range profiles(a, b) {
		crests := crestsOf(profile)
		counts[side] = len(crests)
		for i := 1; i < len(crests); i++ {
			from := crests[i-1]
			to := crests[i]
			pitches = append(
				pitches,
				spot{from.along, to.along - from.along, [2]point{from.contacts[0], to.contacts[0]}},
			)
		}
	}
	return pitches, counts
}

// addThread reports a thread pitch by pitch. The diameters are taken over every stretch of one nominal pitch, and not
// at the crests that were found, so that a stretch without any crest is measured too.
func (r *report) addThread(want *threadKeys, major limits) {
	nominalPx := want.Pitch / r.scale
	crests, roots := localEnvelopes(profiles(r.first, r.second), jawPitches*nominalPx)
	if len(crests.spots) == 0 {
		r.Refuse(inspection.Problemf("NO_WHOLE_PITCH",
			"the region does not show one whole pitch: check thread.pitch, or draw the region longer"))
		return
	}
	r.addSmallest(lowestCrest, crests, major.min)
	r.addLargest(highestCrest, crests, major.max)
	r.addLargest(highestRoot, roots, &want.MaxRoot)

	pitches, counts := pitchesOf(r.first, r.second)
	if len(pitches) > 0 { // Without any pitch, the number of crests fails the part.
		q := quantity{name: threadPitch, limits: symmetricLimits(want.Pitch, want.PitchTolerance)}
		r.add(q, r.worstOf(q, pitches), track{spots: pitches, joinPx: 2 * nominalPx})
	}
	allowed := symmetricLimits(float64(want.Crests), 1)
	count := float64(counts[0])
	if other := float64(counts[1]); allowed.excess(other) > allowed.excess(count) {
		count = other
	}
	r.Values = append(r.Values, inspection.Value{Name: crestCount, Number: &count, Min: allowed.min, Max: allowed.max})
}

var (
	errNoThread = errors.New("the edges show no thread: draw the region across at least four turns")
	// errPartialThread means that only a part of the region shows a full thread.
	errPartialThread = errors.New("the thread is uneven: draw the region around full turns only, " +
		"without the tip, the run-out and the shank")
)

// proposeThread returns the key `thread` for a good part, and the diameters over that part's crests.
func proposeThread(m *measurement, scale, offset float64) (inspection.Proposal, track, error) {
	const (
		regularShare = 0.15 // The pitches of a good thread differ from their median by less than this fraction.
		pitchShare   = 0.05 // This fraction of the pitch is the least tolerance that is proposed.
		rootShare    = 0.2  // A root may be filled up by this fraction of the thread's depth.
	)
	pitches, counts := pitchesOf(m.first, m.second)
	if min(counts[0], counts[1]) < minCrests {
		return nil, track{}, errNoThread
	}
	pitch := vision.Binned.QuantileInPlace(lengthsOf(pitches), 0.5)
	spread := track{spots: pitches}.spreadAround(pitch)
	crests, roots := localEnvelopes(profiles(m.first, m.second), jawPitches*pitch)
	if spread > regularShare*pitch || len(crests.spots) == 0 {
		return nil, track{}, errPartialThread
	}
	root := slices.MaxFunc(roots.spots, byLength).px
	depth := slices.MinFunc(crests.spots, byLength).px - root
	if 2*depth < m.reading-slices.MinFunc(roots.spots, byLength).px {
		return nil, track{}, errPartialThread
	}
	decimals := 1 - int(math.Floor(math.Log10(scale)))
	return inspection.Proposal{
		"pitch":           *inspection.Rounded(scale*pitch, decimals),
		"pitch_tolerance": *inspection.Rounded(scale*max(pitchShare*pitch, 2*spread, 0.5), decimals),
		"max_root":        *inspection.Rounded(scale*(root+rootShare*depth)+offset, decimals),
		"crests":          min(counts[0], counts[1]),
	}, crests, nil
}

// spreadAround returns the largest difference between a length of the track and px.
func (t track) spreadAround(px float64) (spread float64) {
	for _, s := range t.spots {
		spread = max(spread, math.Abs(s.px-px))
	}
	return spread
}
