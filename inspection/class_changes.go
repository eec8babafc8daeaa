package inspection

import (
	"cmp"
	"fmt"
	"slices"
)

// samePlaceIoU is the overlap (intersection over union) above which two judgements of an image mean the same object, or
// the same region under another name.
const samePlaceIoU = 0.5

// RegionClass is the class of one region, or of one object of a region.
type RegionClass struct {
	Region, Tool string
	Object       int // Object is the ObjectResult.Number, or 0 if the region itself has the class.
	Box          Box // Box is in pixels of the frame.
	// Name and Number are as in RegionResult.Class, so Number is 0 if the answer was unsure.
	Name    string
	Number  int
	Verdict Verdict // the verdict for this region or object alone
	// ByFinder is true if no classifier has judged the object, so that Name is its detector's class, and Number is 0.
	ByFinder bool
}

// ClassesOf lists the classes of the given regions and of their objects. It is empty if none of them has a class.
func ClassesOf(regions []RegionResult) (all []RegionClass) {
	for _, g := range regions {
		if name, number := g.Class(); name != "" {
			all = append(all, RegionClass{g.Name, g.Tool, 0, g.Box, name, number, g.Verdict, false})
		}
		for _, o := range g.Objects {
			c := RegionClass{Region: g.Name, Tool: g.Tool, Object: o.Number, Box: o.Box, Verdict: o.Verdict}
			c.Name, c.Number = g.OfObject(o.Number).Class()
			if c.Name == "" {
				c.Name = o.FinderClass
				c.ByFinder = true
			}
			if c.Name != "" {
				all = append(all, c)
			}
		}
	}
	return all
}

// differs reports whether two answers for the same region or object are different classes.
func (c RegionClass) differs(other RegionClass) bool {
	if c.ByFinder || other.ByFinder {
		return c.ByFinder == other.ByFinder && c.Name != other.Name
	}
	return c.Number != other.Number
}

// ClassChange is a region or an object that has different classes in two judgements of one image.
type ClassChange struct{ Before, After RegionClass }

// String describes the change, as in "bottle: banana → orange".
func (c ClassChange) String() string {
	place := c.After.Region
	if c.After.Object > 0 {
		place += fmt.Sprint(" ", c.After.Object)
	}
	return fmt.Sprintf("%s: %s → %s", place, c.Before.Name, c.After.Name)
}

// ClassChanges compares the regions of two judgements of one image. Classes are compared by their numbers, as a PLC
// does, so renaming a class changes nothing. A region or an object that only one judgement has is no change either.
func ClassChanges(before, after []RegionResult) (changes []ClassChange) {
	was, now := ClassesOf(before), ClassesOf(after)
	for _, c := range now {
		// Both directions must agree, so that a newly found object is not compared with its neighbour.
		if old, found := c.counterpart(was); found && old.differs(c) {
			if back, _ := old.counterpart(now); back == c {
				changes = append(changes, ClassChange{old, c})
			}
		}
	}
	return changes
}

// counterpart finds the same region or object among the classes of another judgement. A region is found by its name, or
// by its place if it was renamed. An object is found only by its place, because its number depends on which other
// objects were found.
func (c RegionClass) counterpart(others []RegionClass) (_ RegionClass, found bool) {
	candidates := slices.DeleteFunc(slices.Clone(others), func(o RegionClass) bool { return o.Region != c.Region })
	if len(candidates) == 0 {
		candidates = others
	}
	if len(candidates) == 0 {
		return RegionClass{}, false
	}
	best := slices.MaxFunc(candidates, func(a, b RegionClass) int {
		return cmp.Compare(a.Box.Overlap(c.Box), b.Box.Overlap(c.Box))
	})
	isSameRegion := best.Region == c.Region && best.Object == 0 && c.Object == 0
	return best, isSameRegion || best.Box.Overlap(c.Box) > samePlaceIoU
}
