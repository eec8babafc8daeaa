package gauge

import (
	"math"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// limits are the specification limits of a value. A nil limit means that the value is unlimited on that side.
type limits struct {
	min, max *float64
	nominal  *float64 // nominal is set only if the recipe states a nominal size beside `min` or `max`.
}

func symmetricLimits(nominal, tolerance float64) limits {
	return limits{min: exact(nominal - tolerance), max: exact(nominal + tolerance)}
}

// exact removes the floating-point error from a sum of decimal numbers.
func exact(x float64) *float64 { return inspection.Rounded(x, 9) }

func parseLimits(s recipe.Settings) (l limits) {
	if !s.Has("min") && !s.Has("max") {
		s.Require("nominal", "write the middle of the tolerance, or write the limits as min and max")
		s.Require("tolerance", "write how far the value may lie from nominal, or write the limits as min and max")
		return symmetricLimits(s.Number("nominal", -longest, longest), s.Number("tolerance", shortest, longest))
	}
	if s.Has("tolerance") {
		s.Fail("tolerance", "remove it, or remove min and max", "the limits are stated twice")
	}
	l.min, l.max = s.Limits(-longest, longest)
	if l.isTwoSided() && *l.min == *l.max {
		s.Fail("min", "lower it, or raise max", "it equals max, so hardly any part would pass")
	}
	if s.Has("nominal") {
		l.nominal = new(s.Number("nominal", -longest, longest))
	}
	return l
}

func (l limits) isTwoSided() bool { return l.min != nil && l.max != nil }

// middle returns the middle of the tolerance, or the only limit.
func (l limits) middle() float64 {
	switch {
	case l.min == nil:
		return *l.max
	case l.max == nil:
		return *l.min
	}
	return *exact((*l.min + *l.max) / 2)
}

// excess returns how far x lies outside the limits. It is negative within them.
func (l limits) excess(x float64) float64 {
	excess := math.Inf(-1)
	if l.min != nil {
		excess = *l.min - x
	}
	if l.max != nil {
		excess = max(excess, x-*l.max)
	}
	return excess
}
