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
	byClass := map[int][]seenObject{}
	for i, e := range t.New {
		if e.Object == 0 || !isLearned(i) {
			continue
		}
		o, _ := t.ObjectOf(e.Frame)
		if class, isSorted := classes.ByName(e.Origin.Class); isSorted || !e.Origin.Defective() {
			byClass[class.Number] = append(byClass[class.Number], seenObject{Object: o, image: e.Image})
		}
		if !e.Origin.Defective() {
			sizes.MaxLength = max(sizes.MaxLength, math.Ceil(lengthRoom*o.Extent()))
		}
	}
	for _, class := range slices.Sorted(maps.Keys(byClass)) {
		var unsure []inspection.ObjectMeasure
		if len(byClass[class][0].Outline) == 0 { // The pixels in a detector's box may be those of a patterned belt.
			unsure = []inspection.ObjectMeasure{inspection.MeasureSilhouette, inspection.MeasureGreyLevel}
		}
		limits := provenLimits(byClass[class], unsure...)
		sizes.Ranges = append(sizes.Ranges, inspection.ObjectRanges{Class: class, Limits: limits})
	}
	return sizes
}

// sizeRoom is the factor by which a good object may be larger or smaller than all taught objects.
const sizeRoom = 1.2

// seenObject is an object of a teaching image.
type seenObject struct {
	inspection.Object
	image int // image tells the images apart.
}

// provenLimits returns the ranges of the objects' measures. It leaves out those of the `unsure` measures that fail a
// leave-one-out test, in which each image must pass the ranges of the other images. If all objects are from one image,
// each object is left out in turn.
func provenLimits(all []seenObject, unsure ...inspection.ObjectMeasure) map[inspection.ObjectMeasure]inspection.Range {
	const tolerated = 0.03 // Of many images, this share may be odd. The final ranges include them.
	folds := map[int][]inspection.Object{}
	isOneImage := !slices.ContainsFunc(all, func(o seenObject) bool { return o.image != all[0].image })
	for i, o := range all {
		if isOneImage {
			o.image = i
		}
		folds[o.image] = append(folds[o.image], o.Object)
	}
	failed := map[inspection.ObjectMeasure]float64{}
	for fold, own := range folds {
		others := maps.Clone(folds)
		delete(others, fold)
		limits := limitsWithCut(slices.Concat(slices.Collect(maps.Values(others))...))
		for _, m := range unsure {
			one := inspection.ObjectRanges{Limits: map[inspection.ObjectMeasure]inspection.Range{m: limits[m]}}
			if slices.ContainsFunc(own, func(o inspection.Object) bool { return one.FaultOf(o) != nil }) {
				failed[m]++
			}
		}
	}
	limits := limitsWithCut(slices.Concat(slices.Collect(maps.Values(folds))...))
	maps.DeleteFunc(limits, func(m inspection.ObjectMeasure, _ inspection.Range) bool {
		return failed[m] > tolerated*float64(len(folds))
	})
	return limits
}

// limitsWithCut is like limitsOf, but an object that the border may have cut only raises the upper limits.
func limitsWithCut(all []inspection.Object) map[inspection.ObjectMeasure]inspection.Range {
	limits := limitsOf(
		slices.DeleteFunc(slices.Clone(all), func(o inspection.Object) bool { return !o.IsWhole() }),
	)
	widest := limitsOf(all)
	for m, r := range limits {
		limits[m] = inspection.Range{Min: r.Min, Max: widest[m].Max}
	}
	return limits
}

// limitsOf returns the range of each measure that the objects have, with room for further good objects (ADR 0180).
func limitsOf(good []inspection.Object) map[inspection.ObjectMeasure]inspection.Range {
	const (
		// A silhouette depends on the light, and on the neighbours that reach into the object's box.
		silhouetteRoom = 1.4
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
		case inspection.MeasureSilhouette: // Only the box's length limits a silhouette upwards.
			r.Min = math.Floor(low / silhouetteRoom)
			r.Max = math.Ceil(math.Pow(limits[inspection.MeasureLength].Max, 2))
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
