package autolimit

import (
	"math"
	"slices"
	"strings"
)

// Cutoff is a lower limit that good images alone must not raise, such as the share of the calipers that must agree. Ten
// clean parts may all reach 100 %, and yet the next part has a reflection. So a cutoff rises only to stop a bad image
// that would pass, and falls only to let a good image be measured. See ADR 0175.
type Cutoff struct {
	// Reading names the number that must reach the cutoff. Its Reading.Room is the step in which that number changes.
	Reading string
	Key     string // Key is the recipe key, as in Limit.Min. The recipe need not have it yet.
	Value   float64
	Lowest  float64 // Lowest is the lowest value that the key accepts.
	// Margin is the least distance that the cutoff keeps from the good readings, in their unit.
	Margin float64
}

// CutoffFitter is a Fitter that has cutoffs.
type CutoffFitter interface {
	Cutoffs() []Cutoff
}

// cutoffPatch returns a merge patch that fits the cutoffs of check k to the images. The trial t has the settings with
// which the images were measured. If its cutoffs are lower than those of the present settings, they rise again as far
// as the good images allow.
func (f *fitting) cutoffPatch(k int, t *trial, present []Cutoff) map[string]any {
	patch := map[string]any{}
	for _, c := range present {
		var good []Reading
		for _, i := range f.good {
			if r, ok := lowestReading(t.seen[i], c.Reading); ok && !t.seen[i].stopped {
				good = append(good, r)
			}
		}
		if len(good) < MinParts {
			continue
		}
		worst := slices.MinFunc(good, byNumber)
		room := max(c.Margin, worst.Room)
		value := c.Value
		if worst.Number < c.Value {
			value = max(math.Floor(worst.Number-room), c.Lowest)
		}
		// The cutoff lies midway between the worst good image and the best bad image that is clearly worse.
		for _, i := range f.bad {
			r, ok := lowestReading(t.seen[i], c.Reading)
			if ok && !t.seen[i].stopped && !f.othersStop(k, i) && worst.Number-r.Number >= 2*room-roundingError {
				value = max(value, math.Round((worst.Number+r.Number)/2))
			}
		}
		patch = merged(patch, patchOf(c.Key, value))
	}
	return patch
}

// roundingError allows for readings that are rounded to one decimal.
const roundingError = 0.1

func lowestReading(s sighting, name string) (Reading, bool) {
	named := slices.DeleteFunc(slices.Clone(s.readings), func(r Reading) bool { return r.Name != name })
	if len(named) == 0 {
		return Reading{}, false
	}
	return slices.MinFunc(named, byNumber), true
}

// patchOf returns the merge patch that sets a dotted key.
func patchOf(key string, value any) map[string]any {
	first, rest, isNested := strings.Cut(key, ".")
	if isNested {
		value = patchOf(rest, value)
	}
	return map[string]any{first: value}
}

// withFittedCutoffs returns the trial of check k's best settings so far with fitted cutoffs, and the changes that it
// makes to those settings. It returns nil if no cutoff would change.
func (f *fitting) withFittedCutoffs(k int) (_ *trial, changes map[string]any) {
	best := f.present[k]
	tool, hasCutoffs := best.Checker.(CutoffFitter)
	if !hasCutoffs {
		return nil, nil
	}
	cutoffs := slices.DeleteFunc(tool.Cutoffs(), func(c Cutoff) bool { return !best.mayChange(c.Key) })
	measured := best
	// An image that misses a cutoff has given the other limits no readings, so it is first measured without the cutoff.
	if f.outcomeOf(k, best).UnmeasuredGood > 0 {
		lowest := map[string]any{}
		for _, c := range cutoffs {
			lowest = merged(lowest, patchOf(c.Key, c.Lowest))
		}
		if t, _ := f.tryOnGood(k, best.Check, lowest); t != nil {
			f.judgeBad(t)
			measured = t
		}
	}
	patch := f.cutoffPatch(k, measured, cutoffs)
	for _, c := range cutoffs {
		if value, _ := numberAt(patch, c.Key); value != 0 && value != c.Value {
			return f.tryOnGood(k, best.Check, patch)
		}
	}
	return nil, nil
}
