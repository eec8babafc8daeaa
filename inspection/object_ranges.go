package inspection

import (
	"math"
	"slices"
)

// ObjectMeasure names a number that describes an object. It is also the name of the Value in a defect for an object
// that is outside its range.
type ObjectMeasure string

// The measures of an object.
const (
	// MeasureArea is the area within the outline, or else that of the box, in square px.
	MeasureArea ObjectMeasure = "object_area"
	// MeasureLength is the largest diameter of the outline, in px. For a plain box it is the diagonal, which changes
	// least when a long part turns.
	MeasureLength ObjectMeasure = "object_length"
	// MeasureSolidity is the area divided by that of the convex hull. It drops if two parts touch.
	MeasureSolidity  ObjectMeasure = "object_solidity"
	MeasureGreyLevel ObjectMeasure = "object_grey_level" // MeasureGreyLevel is Object.GreyLevel.
	// MeasureSilhouette is Object.Silhouette. It shows a broken part, to which a detector gives nearly the box of a whole
	// part.
	MeasureSilhouette ObjectMeasure = "object_silhouette"
)

// ObjectMeasures returns all measures, in the order in which an object is checked.
func ObjectMeasures() []ObjectMeasure {
	return []ObjectMeasure{MeasureArea, MeasureLength, MeasureSolidity, MeasureSilhouette, MeasureGreyLevel}
}

// Range is a range of numbers, both ends included.
type Range struct{ Min, Max float64 }

// ObjectRanges contains the ranges in which the measures of a good object lie. A model cannot check them, because it
// sees a crop that has been scaled to its input. See ADR 0180.
type ObjectRanges struct {
	// Class is the SortClass.Number of the objects that are meant. The number 0 means all other objects.
	Class int
	// Label is the detector's class that is meant, in DetectorRules. The empty label means all other objects.
	Label  string
	Limits map[ObjectMeasure]Range // A measure without an entry is not checked.
}

// Measure returns one of the object's measures, rounded as it is compared with its range. Value.Number is nil if the
// object's finder does not give that measure.
func (o Object) Measure(m ObjectMeasure) Value {
	v := Value{Name: string(m)}
	area := o.corners().Area()
	switch {
	case m == MeasureArea:
		v.Number, v.Unit = Rounded(area, 0), "px²"
	case m == MeasureLength && len(o.Outline) == 0:
		v.Number, v.Unit = Rounded(math.Hypot(o.Box.W(), o.Box.H()), 1), "px"
	case m == MeasureLength:
		v.Number, v.Unit = Rounded(o.Extent(), 1), "px"
	case m == MeasureSolidity && len(o.Outline) > 0 && area > 0:
		v.Number = Rounded(min(area/ConvexHull(o.Outline).Area(), 1), 3)
	case m == MeasureSilhouette && o.Silhouette > 0:
		v.Number, v.Unit = Rounded(o.Silhouette, 0), "px²"
	case m == MeasureGreyLevel && o.GreyLevel > 0:
		v.Number = Rounded(o.GreyLevel, 0)
	}
	return v
}

// RangesOf returns the ranges for the objects of a class, and false if there are none. The class is a SortClass.Number,
// or 0 if the objects are not sorted.
func (e *ObjectRule) RangesOf(class int) (ObjectRanges, bool) {
	for _, number := range []int{class, 0} {
		if at := slices.IndexFunc(e.Ranges, func(r ObjectRanges) bool { return r.Class == number }); at >= 0 {
			return e.Ranges[at], true
		}
	}
	return ObjectRanges{}, false
}

// limitedMeasures returns the names of the measures that have a range. The rule may be nil.
func (e *ObjectRule) limitedMeasures() (names []string) {
	for _, m := range ObjectMeasures() {
		hasLimit := func(r ObjectRanges) bool { return r.Limits[m] != Range{} }
		if e != nil && slices.ContainsFunc(e.Ranges, hasLimit) {
			names = append(names, string(m))
		}
	}
	return names
}

// checkRanges reports the first measure of object o that is outside its range. The model must have been evaluated,
// because the ranges depend on a classifier's answer.
func (c *evaluation) checkRanges(o Object) {
	name, class := RegionResult{Values: c.values}.Class()
	if sorts := c.tool.Classifier; sorts != nil && !sorts.MayPass(*c.region, name) {
		return // The classifier stops the object anyway.
	}
	ranges, _ := c.region.Each.RangesOf(class)
	if v := ranges.FaultOf(o); v != nil {
		c.callOutOfRange(c.regionDefect(v.Fault()), *v)
	}
}

// FaultOf returns the first measure of object o that is outside its range, or nil if there is none.
func (r ObjectRanges) FaultOf(o Object) *Value {
	for _, m := range ObjectMeasures() {
		limits, isLimited := r.Limits[m]
		if !isLimited {
			continue
		}
		v := o.Measure(m)
		v.Min, v.Max = &limits.Min, &limits.Max
		// An object that the border may have cut is often too small, but it is never too large.
		if fault := v.Fault(); fault == ClassAboveLimit || fault != "" && o.IsWhole() {
			return &v
		}
	}
	return nil
}

// IsWhole reports whether no border cuts the object. Only a whole object has a silhouette, even if its box is cut.
func (o Object) IsWhole() bool { return !o.AtBorder && !o.MayBeCut || o.Silhouette > 0 }

// callOutOfRange reports defect d for an object whose measure v is outside its range.
func (c *evaluation) callOutOfRange(d Defect, v Value) {
	d.Verdict = Review
	d.Value = &v
	c.call(d, v.String())
}

// hasScore reports whether the score of d comes from a model, provided that its tool has one.
func (d Defect) hasScore() bool {
	return d.Count == nil && d.Value == nil && !d.isByObjectRule() && !d.isForeign()
}

// isForeign reports whether d marks what has stood out between a detector's boxes.
func (d Defect) isForeign() bool { return d.Class == ClassUnknownObject || d.Class == ClassMoreDefects }

// isByObjectRule reports whether d is about an object's place, size or boxes, so that no check of the object's crop has
// reported it.
func (d Defect) isByObjectRule() bool {
	return d.Class == ClassObjectAtBorder || d.Class == ClassAmbiguousObject || d.Object > 0 && d.Value != nil
}
