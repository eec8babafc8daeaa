package testset

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// SamePlace is the intersection over union above which a region with a new name counts as a renamed region.
const SamePlace = 0.5

// SortedRegions returns the regions to which recipe r gives a class in the given view. A recipe that sorts the whole
// image has the one region inspection.WholeImage.
func SortedRegions(r *inspection.Recipe, view string) []inspection.Region {
	if r.Classifier != nil {
		return []inspection.Region{{Name: inspection.WholeImage}}
	}
	return slices.DeleteFunc(r.ToolRegions(view), func(g inspection.Region) bool {
		return r.Tools[g.Tool].Classifier == nil
	})
}

func cropOf(g inspection.Region) inspection.Box {
	if len(g.Polygon) == 0 {
		return inspection.Box{}
	}
	return inspection.BoxOf(g.Rect())
}

// labelAt returns the index of region g's label, or -1. A label whose region is no longer among `regions` belongs to
// the region in its place, so that renaming a check loses no label.
func labelAt(labels []inspection.ClassLabel, g inspection.Region, regions []inspection.Region) int {
	if g.Each != nil {
		return -1
	}
	isNamed := func(l inspection.ClassLabel) bool { return !l.Object && l.Region == g.Name }
	if at := slices.IndexFunc(labels, isNamed); at >= 0 {
		return at
	}
	return slices.IndexFunc(labels, func(l inspection.ClassLabel) bool {
		return !l.Object && l.Crop.Overlap(cropOf(g)) > SamePlace &&
			!slices.ContainsFunc(regions, func(other inspection.Region) bool { return other.Name == l.Region })
	})
}

// ClassesOf returns the labelled classes of an item, by the names of r's regions. It leaves out the classes that r does
// not have. ObjectLabels returns the classes of objects.
func ClassesOf(it inspection.TestItem, r *inspection.Recipe) map[string]inspection.SortClass {
	if len(it.Classes) == 0 {
		return nil
	}
	classes := map[string]inspection.SortClass{}
	regions := SortedRegions(r, it.Frame.View)
	for _, g := range regions {
		if at := labelAt(it.Classes, g, regions); at >= 0 {
			if class, known := r.Tool(g.Tool).Classifier.ByNumber(it.Classes[at].Number); known {
				classes[g.Name] = class
			}
		}
	}
	return classes
}

// HasFailingClass reports whether a region of the item got a class that could not pass there at that time.
func HasFailingClass(it inspection.TestItem) bool {
	return slices.ContainsFunc(it.Classes, func(l inspection.ClassLabel) bool { return l.Fails })
}

// onlyClassFails reports whether a failing class has made the item bad, and no other fault has been marked since.
func onlyClassFails(it inspection.TestItem) bool {
	return HasFailingClass(it) && len(it.Boxes) == 0 && it.Class == inspection.ClassWrong && it.Decided.IsZero()
}

// WithClasses returns the item with new classes for some of r's regions, and with the label that follows from them.
// The argument `numbers` has a class number, or 0 for none, by the region's name. The error wraps ErrInvalid.
func WithClasses(it inspection.TestItem, r *inspection.Recipe, numbers map[string]int) (inspection.TestItem, error) {
	now := it
	now.Classes = slices.Clone(it.Classes)
	regions := SortedRegions(r, it.Frame.View)
	for _, name := range slices.Sorted(maps.Keys(numbers)) {
		i := slices.IndexFunc(regions, func(g inspection.Region) bool { return g.Name == name })
		if i < 0 {
			return it, fmt.Errorf("%w: recipe %s gives no class to a region %.80q of %s: name a classifier's region",
				inspection.ErrInvalid, r.Name, name, it.Name())
		}
		g := regions[i]
		if g.Each != nil {
			return it, fmt.Errorf("%w: region %s stands for several objects, and each has its own class: "+
				"label them on the product's page, or with object_classes", inspection.ErrInvalid, name)
		}
		if at := labelAt(now.Classes, g, regions); at >= 0 {
			now.Classes = slices.Delete(now.Classes, at, at+1)
		}
		if numbers[name] == 0 {
			continue
		}
		label, err := newLabel(r, g, numbers[name])
		if err != nil {
			return it, err
		}
		now.Classes = append(now.Classes, label)
	}
	return withTruthOfClasses(it, now, r), nil
}

// newLabel returns the label that gives region g the class with the given number.
func newLabel(r *inspection.Recipe, g inspection.Region, number int) (inspection.ClassLabel, error) {
	classifier := r.Tool(g.Tool).Classifier
	class, known := classifier.ByNumber(number)
	if !known {
		return inspection.ClassLabel{}, fmt.Errorf(
			"%w: region %s has no class with the number %d: add the class to the recipe first",
			inspection.ErrInvalid, g.Name, number)
	}
	return inspection.ClassLabel{
		Region: g.Name,
		Crop:   cropOf(g),
		Number: class.Number,
		Name:   class.Name,
		Fails:  !classifier.MayPass(g, class.Name),
	}, nil
}

// withTruthOfClasses returns `now`, which is the item `it` with new classes, with the label that follows from them.
func withTruthOfClasses(it, now inspection.TestItem, r *inspection.Recipe) inspection.TestItem {
	slices.SortStableFunc(now.Classes, func(a, b inspection.ClassLabel) int { return cmp.Compare(a.Region, b.Region) })
	switch {
	case HasFailingClass(now):
		if it.Kind.Truth() != inspection.TruthDefective {
			now = withTruth(now, inspection.TruthDefective)
			now.Class = inspection.ClassWrong
		}
		return now
	case it.Kind != inspection.TestUndecided && !onlyClassFails(it):
		return now // A part of the right class can still be bad, for example because of a scratch.
	// The classes say nothing about the regions of other checks, so they must not confirm a part that has any.
	case len(ClassesOf(now, r)) == max(len(r.ToolRegions(it.Frame.View)), 1):
		return withTruth(now, inspection.TruthGood)
	}
	return withTruth(now, inspection.TruthUndecided)
}

// withoutFailures returns the labels of an image that a person has called good, whatever its classes are.
func withoutFailures(labels []inspection.ClassLabel) []inspection.ClassLabel {
	labels = slices.Clone(labels)
	for i := range labels {
		labels[i].Fails = false
	}
	return labels
}

// losesClass reports whether a region or an object of `old` has another class in `now`, or none.
func losesClass(old, now inspection.TestItem) bool {
	return slices.ContainsFunc(old.Classes, func(was inspection.ClassLabel) bool {
		return !slices.ContainsFunc(now.Classes, func(l inspection.ClassLabel) bool {
			isSamePlace := !was.Object || l.Crop.Overlap(was.Crop) > sameLabel
			return l.Number == was.Number && l.Region == was.Region && isSamePlace
		})
	})
}

// decidedColumn is the content of the column "decided". The classes share that column with the operators' decisions,
// so that they need no migration.
type decidedColumn struct {
	inspection.DecidedCalls
	Classes  []inspection.ClassLabel `json:"classes,omitempty"`
	Proposed []inspection.ClassLabel `json:"proposed,omitempty"`
	Paths    []string                `json:"paths,omitempty"`
	Parts    *inspection.PartLabels  `json:"parts,omitempty"`
}
