package teach

import (
	"maps"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/worker"
)

// ObjectSizes contains what teaching has measured on the good objects. The recipe needs these values with the new
// model, for each region that gives its objects to that model.
type ObjectSizes struct {
	// Crop is the least size of a crop, in px. It fits all good objects, so that every object keeps its scale, and a
	// fragment is not enlarged until it looks whole.
	Crop inspection.Size
	// MaxLength is the length, in px, above which an object at the border is larger than a good one.
	MaxLength float64
	// Ranges has one entry for a surface model. For a classifier it has one for each class, also for those that fail,
	// because an engineer can let a class pass without teaching again.
	Ranges []inspection.ObjectRanges
}

// measureObjects returns the ObjectSizes of the examples t.New[i] that a model has learned. An outlier is not learned,
// and must not count, because it may be two objects that touch.
func measureObjects(t worker.TrainTask, crop inspection.Size, isLearned func(i int) bool) ObjectSizes {
	const lengthRoom = 1.05 // A good object at the border may be this much longer than the longest taught one.
	sizes := ObjectSizes{Crop: crop}
	classes := inspection.ClassifierRules{Classes: t.Classes}
	byClass := map[int][]inspection.Object{}
	for i, e := range t.New {
		if e.Object == 0 || !isLearned(i) {
			continue
		}
		o, _ := t.ObjectOf(e.Frame)
		if class, isSorted := classes.ByName(e.Origin.Class); isSorted || !e.Origin.Defective() {
			byClass[class.Number] = append(byClass[class.Number], o)
		}
		if !e.Origin.Defective() {
			sizes.MaxLength = max(sizes.MaxLength, math.Ceil(lengthRoom*o.Extent()))
		}
	}
	for _, class := range slices.Sorted(maps.Keys(byClass)) {
		sizes.Ranges = append(sizes.Ranges, inspection.ObjectRanges{Class: class, Limits: limitsOf(byClass[class])})
	}
	return sizes
}

// limitsOf returns the range of each measure that the objects have, with room for further good objects (ADR 0193).
func limitsOf(good []inspection.Object) map[inspection.ObjectMeasure]inspection.Range {
	const (
		sizeRoom = 1.2
		// A small part that touches a large one lowers its solidity by only a few hundredths.
		leastSolidityRoom = 0.03
		// A part may get 20 % less light on a belt that is too dark for the finder to measure the light.
		greyShare, greyNoise = 0.78, 3
		// The area of a plain box grows when a long part turns. A spread above this factor shows such parts, whose smallest
		// box is then so rare that the examples do not show it.
		turningSpread = 1.5
	)
	limits := map[inspection.ObjectMeasure]inspection.Range{}
	for _, measure := range inspection.ObjectMeasures() {
		var seen []float64
		for _, o := range good {
			if v := o.Measure(measure); v.Number != nil {
				seen = append(seen, *v.Number)
			}
		}
		if len(seen) == 0 {
			continue
		}
		low, high := slices.Min(seen), slices.Max(seen)
		r := inspection.Range{Min: math.Floor(low / sizeRoom), Max: math.Ceil(high * sizeRoom)}
		switch measure {
		case inspection.MeasureArea:
			if len(good[0].Outline) == 0 && high > turningSpread*low {
				r.Min = 0
			}
		case inspection.MeasureSolidity:
			room := max(leastSolidityRoom, (high-low)/2)
			r = inspection.Range{
				Min: max(math.Floor(100*(low-room))/100, 0),
				Max: min(math.Ceil(100*(high+room))/100, 1),
			}
		case inspection.MeasureGreyLevel:
			r.Min = max(math.Floor(low*greyShare-greyNoise), 0)
			r.Max = min(math.Ceil(high/greyShare+greyNoise), math.MaxUint8)
		case inspection.MeasureLength:
		}
		limits[measure] = r
	}
	return limits
}
