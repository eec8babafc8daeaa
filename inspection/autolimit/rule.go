package autolimit

import (
	"cmp"
	"math"
	"slices"
)

// absentShare applies with Limit.ZeroIsAbsent. A feature counts as missing below this fraction of the good readings.
const absentShare = 1.0 / 3

// span contains the lowest and the highest reading of one part for one limit.
type span struct {
	part      int
	low, high Reading
}

func byNumber(a, b Reading) int { return cmp.Compare(a.Number, b.Number) }

// spans returns a span for each part that counts and has a reading.
func (l Limit) spans(tool string, parts []Part, counts []bool) (all []span) {
	for i, part := range parts {
		var own []Reading
		for _, r := range part.Readings {
			isFinite := !math.IsNaN(r.Number+r.Room) && !math.IsInf(r.Number+r.Room, 0)
			if r.Tool == tool && slices.Contains(l.Readings, r.Name) && isFinite {
				r.Room = max(r.Room, l.Share*math.Abs(r.Number))
				own = append(own, r)
			}
		}
		if counts[i] && len(own) > 0 {
			all = append(all, span{i, slices.MinFunc(own, byNumber), slices.MaxFunc(own, byNumber)})
		}
	}
	return all
}

// union returns the span from the lowest to the highest reading of all parts.
func union(spans ...span) span {
	all := spans[0]
	for _, s := range spans {
		if s.low.Number < all.low.Number {
			all.low = s.low
		}
		if s.high.Number > all.high.Number {
			all.high = s.high
		}
	}
	return all
}

func (s span) width() float64 { return s.high.Number - s.low.Number }

// around returns the limits for the readings in `seen`. Each limit lies half of their range beyond them, or their Room
// if that is more, plus the margin.
func (l Limit) around(seen span) (low, high float64) {
	lowest, highest := math.Inf(-1), math.Inf(1)
	if l.Lowest < l.Highest {
		lowest = min(l.Lowest, seen.low.Number)
		highest = max(l.Highest, seen.high.Number)
	}
	// Scatter takes a limit at most halfway to the end of the scale. If good labels cover 20 to 70 % of their region,
	// the lower limit would otherwise fall to 0, and a missing label would pass.
	below := max(min(seen.width(), seen.low.Number-lowest)/2, seen.low.Room) + l.Margin
	above := max(min(seen.width(), highest-seen.high.Number)/2, seen.high.Room) + l.Margin
	if l.OnlyRoom {
		below = seen.low.Room
		above = seen.high.Room
	}
	if l.ZeroIsAbsent {
		lowest = absentShare * seen.low.Number
	}
	if l.MaxRatio > 0 {
		const reserve = 0.9 // The ratio must still hold after rounding.
		fitting := reserve * (l.MaxRatio*seen.low.Number - seen.high.Number) / (above + l.MaxRatio*below)
		below *= min(max(fitting, 0), 1)
		above *= min(max(fitting, 0), 1)
	}
	return max(seen.low.Number-below, lowest), min(seen.high.Number+above, highest)
}

// roundUp ignores the floating-point error of a sum, so that 0.1 + 0.2 becomes 0.3 and not 0.4.
func (l Limit) roundUp(x float64) float64 {
	scale := math.Pow10(l.Decimals)
	return float64(int64(math.Ceil(x*scale-1e-6))) / scale
}

func (l Limit) roundDown(x float64) float64 {
	scale := math.Pow10(l.Decimals)
	return float64(int64(math.Floor(x*scale+1e-6))) / scale
}

// changes returns the new values of the marked keys. It returns nil if they would contradict the typed keys,
// l.MaxRatio or l.ZeroIsAbsent.
func (l Limit) changes(spans []span, marked []string, typed map[string]float64) (all []Change) {
	values := map[string]float64{}
	set := func(key string, proposed float64) float64 {
		if value, isTyped := typed[key]; isTyped {
			return value
		}
		values[key] = proposed
		return proposed
	}
	low, high := l.around(union(spans...))
	nominal := set(l.Nominal, l.roundDown((low+high+math.Pow10(-l.Decimals))/2))
	set(l.Tolerance, l.roundUp(max(high-nominal, nominal-low)))
	// If a typed nominal lies far from the parts, a tolerance that reaches them would pass nearly anything.
	missesParts := nominal < l.roundDown(low) || nominal > l.roundUp(high)
	low = set(l.Min, l.roundDown(low))
	high = set(l.Max, l.roundUp(high))
	if missesParts || low >= high || l.ZeroIsAbsent && low <= 0 || l.MaxRatio > 0 && high >= l.MaxRatio*low {
		return nil
	}
	for _, key := range marked {
		all = append(all, Change{key, values[key]})
	}
	return all
}

// outliers returns the readings that a wide gap separates from most parts, as in Dixon's Q test. It begins with the two
// thirds of the parts that lie closest to the median, so that several outliers cannot hide each other, and then adds
// each part that lies near those.
func (l Limit) outliers(spans []span) (all []Outlier) {
	n := len(spans)
	if n < MinParts {
		return nil
	}
	slices.SortStableFunc(spans, func(a, b span) int {
		return cmp.Compare(a.low.Number+a.high.Number, b.low.Number+b.high.Number)
	})
	median := spans[n/2]
	slices.SortStableFunc(spans, func(a, b span) int {
		return cmp.Compare(union(a, median).width(), union(b, median).width())
	})
	// Few parts show little of the real range, so the gap must be 5.8 times their range for 5 parts, and equal to their
	// range from 12 parts on.
	const enoughParts, margins = 12, 2
	factor := max(enoughParts*enoughParts/float64(n*n), 1)
	core := union(spans[:n-n/3]...)
	for _, s := range spans[n-n/3:] {
		room := cmp.Or(l.OutlierShare*core.low.Number, max(core.low.Room, core.high.Room))
		gap := factor*core.width() + margins*(l.Margin+room)
		switch {
		case s.high.Number > core.high.Number+gap:
			all = append(all, Outlier{s.high, s.part, core.low.Number, core.high.Number})
		case s.low.Number < core.low.Number-gap, l.ZeroIsAbsent && s.low.Number < absentShare*core.low.Number:
			all = append(all, Outlier{s.low, s.part, core.low.Number, core.high.Number})
		default:
			core = union(core, s)
		}
	}
	return all
}
