package inspection

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// Value is a named output of a tool: a number with its unit and limits, or a text.
type Value struct {
	Name string `json:"name"` // unique within its region
	// Number is the measurement, or nil for a text value. Tools round it before it is compared with the limits, so the
	// verdict agrees with the number that users see.
	Number *float64 `json:"number,omitempty"`
	Unit   string   `json:"unit,omitempty"` // Unit is a symbol such as "mm". It may be empty.
	Min    *float64 `json:"min,omitempty"`  // Min is the lowest number that passes, or nil for no limit.
	Max    *float64 `json:"max,omitempty"`  // Max is the highest number that passes, or nil for no limit.
	Text   string   `json:"text,omitempty"`
	// Nominal is the drawing's nominal size, as 24 is in "24 +0.05/-0". It is nil if the nominal size is unknown or
	// lies midway between Min and Max.
	Nominal *float64 `json:"nominal,omitempty"`
	// Place is the area in which the value was measured, in frame pixels. It becomes the defect's box if the value is
	// out of limits. The zero Box means the whole region.
	Place Box `json:"-"`
}

// Rounded rounds x to the given number of decimals, with halves away from zero. It returns a pointer for use in a
// Value.
func Rounded(x float64, decimals int) *float64 {
	scale := math.Pow10(decimals)
	if x = math.Round(x*scale) / scale; x == 0 {
		return new(0.0) // Avoid negative zero, which would be displayed as "-0".
	}
	return &x
}

// Defect classes for a number outside its limits.
const (
	ClassBelowLimit = "below_limit"
	ClassAboveLimit = "above_limit"
)

// Fault returns ClassBelowLimit or ClassAboveLimit for a number outside its limits, and otherwise "".
func (v Value) Fault() string {
	switch {
	case v.Number == nil:
	case v.Min != nil && *v.Number < *v.Min:
		return ClassBelowLimit
	case v.Max != nil && *v.Number > *v.Max:
		return ClassAboveLimit
	}
	return ""
}

// isValid reports whether v is well formed. All its numbers have to be finite, and Min and Max may be set only together
// with Number.
func (v Value) isValid() bool {
	for _, x := range [...]*float64{v.Number, v.Min, v.Max, v.Nominal} {
		if x != nil && (v.Number == nil || !finite(*x)) {
			return false
		}
	}
	return true
}

// String formats the value with its limits, for example as "width 4.02 mm (3.9 to 4.1)" or "code PC01".
func (v Value) String() string {
	if v.Number == nil {
		return v.Name + " " + v.Text
	}
	format := func(x *float64) string { return strconv.FormatFloat(*x, 'f', -1, 64) }
	s := strings.TrimSpace(v.Name + " " + format(v.Number) + " " + v.Unit)
	switch {
	case v.Min != nil && v.Max != nil:
		return s + " (" + format(v.Min) + " to " + format(v.Max) + ")"
	case v.Min != nil:
		return s + " (at least " + format(v.Min) + ")"
	case v.Max != nil:
		return s + " (at most " + format(v.Max) + ")"
	}
	return s
}

// MeasuredRegions returns the frame's measurements, by region. They come from the first judgement that has regions,
// ignoring two kinds: later re-inspections of the stored image, and judgements of a frozen (repeated) image, which
// shows an earlier part.
//
// If an operator has overruled a region's class, the value ValueClass is the result of DecidedClass, ValueAutomaticClass
// is the classifier's answer, and ValueClassNumber is absent.
func (r *Result) MeasuredRegions() []RegionResult {
	for _, j := range r.Judgements {
		if j.Kind.Counts() && !j.Frozen() && len(j.Regions) > 0 {
			return r.withDecidedClasses(j.Regions)
		}
	}
	return nil
}

// WarningRegionRefused marks a region that could not be judged in an otherwise usable image, whose other measurements
// are still valid. Without it, this case would look like a wholly unusable image, because both have SourceRule.
const WarningRegionRefused = "region_refused"

// markRefused sets WarningRegionRefused on each region for which isRefused returns true. The warning signals that the
// remaining regions' measurements are still valid, so it is set only if there are such measurements.
func markRefused(regions []RegionResult, isRefused func(RegionResult) bool) {
	if !slices.ContainsFunc(regions, func(g RegionResult) bool { return !isRefused(g) && len(g.Values) > 0 }) {
		return
	}
	for i, g := range regions {
		if isRefused(g) {
			regions[i].Warning = WarningRegionRefused
		}
	}
}

// acceptsImage reports whether the image as a whole was usable, even if individual regions could not be judged.
func (j *Judgement) acceptsImage() bool {
	isMarked := func(g RegionResult) bool { return g.Warning == WarningRegionRefused }
	return j.Source == SourceModel || j.Source == SourceRule && slices.ContainsFunc(j.Regions, isMarked)
}

// AcceptedJudgement returns the judgement to use for measurement statistics. It is the first one that counts towards
// the verdict and found the image usable, minus any regions that could not be judged. AcceptedJudgement reports false
// if there is none, as for a blurred or repeated image.
func (r *Result) AcceptedJudgement() (Judgement, bool) {
	for _, j := range r.Judgements {
		if !j.acceptsImage() || !j.Kind.Counts() || j.Frozen() {
			continue
		}
		if j.Source == SourceRule {
			j.Regions = slices.DeleteFunc(slices.Clone(j.Regions), func(g RegionResult) bool {
				return g.Warning == WarningRegionRefused || g.Verdict == Undetermined
			})
		}
		return j, true
	}
	return Judgement{}, false
}
