package testset

import (
	"fmt"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

const (
	// sameLabel is the intersection over union above which a new label replaces an earlier one. It is higher than
	// SamePlace, because the boxes of two slanted screws that lie side by side can overlap by more than half.
	sameLabel = 0.9
	// maxLabels limits the labels of one image.
	maxLabels = 2 * inspection.MaxObjects
)

// ObjectClass gives a class to one object of an image.
type ObjectClass struct {
	Region string         // Region names the recipe's region that stands for each object.
	Box    inspection.Box // Box is the object's box, in frame pixels.
	Number int            // Number identifies the class. The number 0 removes the object's label.
}

// ObjectAt returns the index of the box that overlaps `place` most, or -1 if none overlaps it by more than SamePlace.
// Labels and training images name an object by its place, because its number changes with the finder's settings.
func ObjectAt(objects []inspection.Box, place inspection.Box) int {
	best, most := -1, SamePlace
	for i, box := range objects {
		if overlap := box.Overlap(place); overlap > most {
			best, most = i, overlap
		}
	}
	return best
}

// BoxesOf returns the boxes of a region's judged objects.
func BoxesOf(g inspection.RegionResult) (boxes []inspection.Box) {
	for _, o := range g.Objects {
		boxes = append(boxes, o.Box)
	}
	return boxes
}

// ObjectLabels returns an item's labels for the objects of the named region of recipe r. It leaves out the classes that
// the region's classifier does not have. A label whose region r lacks counts too, so that renaming loses no label.
func ObjectLabels(it inspection.TestItem, r *inspection.Recipe, region string) (labels []inspection.ClassLabel) {
	g, isSorted := sortedObjects(r, it.Frame.View, region)
	if !isSorted {
		return nil
	}
	for _, l := range it.Classes {
		class, known := r.Tool(g.Tool).Classifier.ByNumber(l.Number)
		if known && isObjectOf(l, r, region) {
			l.Name = class.Name
			labels = append(labels, l)
		}
	}
	return labels
}

func isObjectOf(l inspection.ClassLabel, r *inspection.Recipe, region string) bool {
	isOwner := func(g inspection.Region) bool { return g.Name == l.Region && g.Each != nil }
	return l.Object && (l.Region == region || !slices.ContainsFunc(r.Regions, isOwner))
}

// sortedObjects returns the named region, if it stands for each object and has a classifier.
func sortedObjects(r *inspection.Recipe, view, name string) (inspection.Region, bool) {
	for _, g := range SortedRegions(r, view) {
		if g.Name == name && g.Each != nil {
			return g, true
		}
	}
	return inspection.Region{}, false
}

// MatchLabels returns the label of each object, or a label with the number 0 if the object has none. Each label goes
// to at most one object. An object that gets several labels takes the one that fits best.
func MatchLabels(labels []inspection.ClassLabel, objects []inspection.Box) []inspection.ClassLabel {
	matched := make([]inspection.ClassLabel, len(objects))
	for _, l := range labels {
		at := ObjectAt(objects, l.Crop)
		if at >= 0 && (matched[at].Number == 0 || l.Crop.Overlap(objects[at]) > matched[at].Crop.Overlap(objects[at])) {
			matched[at] = l
		}
	}
	return matched
}

// AllObjectLabels returns the ObjectLabels of each of r's regions that has any, by the region's name.
func AllObjectLabels(it inspection.TestItem, r *inspection.Recipe) (byRegion map[string][]inspection.ClassLabel) {
	if len(it.Classes) == 0 {
		return nil
	}
	byRegion = map[string][]inspection.ClassLabel{}
	for _, g := range SortedRegions(r, it.Frame.View) {
		if labels := ObjectLabels(it, r, g.Name); len(labels) > 0 {
			byRegion[g.Name] = labels
		}
	}
	return byRegion
}

// ObjectAnswer returns the class that a judgement gives to the object at `place`. The number is 0 if no object lies
// there, or if the answer is unsure.
func ObjectAnswer(j *inspection.Judgement, place inspection.Box) (name string, number int) {
	for _, g := range j.Regions {
		if at := ObjectAt(BoxesOf(g), place); at >= 0 {
			if name, number = g.OfObject(g.Objects[at].Number).Class(); name != "" {
				break
			}
		}
	}
	return name, number
}

// WithObjectClasses returns the item with new classes for some of its objects. The item becomes bad if a class may not
// pass. It never becomes good, because it may show further objects. The error wraps ErrInvalid.
func WithObjectClasses(
	it inspection.TestItem,
	r *inspection.Recipe,
	classes []ObjectClass,
) (inspection.TestItem, error) {
	now := it
	now.Classes = slices.Clone(it.Classes)
	for _, c := range classes {
		g, isSorted := sortedObjects(r, it.Frame.View, c.Region)
		if !isSorted {
			return it, fmt.Errorf("%w: recipe %s gives no class to the objects of a region %.80q in %s: "+
				"name a region that has the key each and a classifier", inspection.ErrInvalid, r.Name, c.Region, it.Name())
		}
		if !(c.Box.W() > 0 && c.Box.H() > 0) || math.IsInf(c.Box.W()*c.Box.H(), 0) {
			return it, fmt.Errorf("%w: an object's box is empty: give it x1 < x2 and y1 < y2", inspection.ErrInvalid)
		}
		now.Classes = slices.DeleteFunc(now.Classes, func(l inspection.ClassLabel) bool {
			return isObjectOf(l, r, c.Region) && l.Crop.Overlap(c.Box) > sameLabel
		})
		if c.Number == 0 {
			continue
		}
		label, err := newLabel(r, g, c.Number)
		if err != nil {
			return it, err
		}
		label.Crop = c.Box
		label.Object = true
		if now.Classes = append(now.Classes, label); len(now.Classes) > maxLabels {
			return it, fmt.Errorf("%w: %s would have more than %d labels: label objects in other images instead",
				inspection.ErrInvalid, it.Name(), maxLabels)
		}
	}
	return withTruthOfClasses(it, now, r), nil
}
