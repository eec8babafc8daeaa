package inspection

import (
	"fmt"
	"math"
	"slices"
)

// duplicateOverlap is the intersection over union from which two boxes of a detector show the same object. Detectors
// that need no non-maximum suppression still give an object a second box now and then.
const duplicateOverlap = 0.8

// singleObject is a detection that stands for all boxes of one object.
type singleObject struct {
	Defect
	otherClass string // otherClass is the class of another box of the object, if that class differs.
}

// singleObjects returns one entry for each object that has a wanted box, which is the wanted box with the highest score.
// The other boxes only show whether the detector is in two minds about an object's class. Boxes of defects must not be
// passed, because a defect may fill its object, and must not be hidden by it.
func singleObjects(boxes []Defect, isWanted func(Defect) bool) (objects []singleObject) {
	boxes = slices.SortedFunc(slices.Values(boxes), compareDefects)
	for _, wanted := range []bool{true, false} {
		for _, d := range boxes {
			if isWanted(d) != wanted {
				continue
			}
			at := slices.IndexFunc(objects, func(o singleObject) bool {
				return o.shape().Overlap(d.shape()) >= duplicateOverlap-shareEpsilon
			})
			switch {
			case at < 0 && wanted:
				objects = append(objects, singleObject{Defect: d})
			case at >= 0 && objects[at].otherClass == "" && objects[at].Class != d.Class:
				objects[at].otherClass = d.Class
			}
		}
	}
	return objects
}

// callAmbiguous reports the object in `box`, to which a detector has given two classes.
func (c *evaluation) callAmbiguous(box Box, class, otherClass string) {
	d := c.defectAt(ClassAmbiguousObject, box)
	d.Verdict = Review
	c.call(d, fmt.Sprintf("the detector takes one object for both %s and %s", class, otherClass))
}

// detectedObjects returns the objects that a detector hands on. These are all that reach report_at and lie where
// defects count. It skips invalid detections, for which evaluateCandidate refuses the frame.
func (c *evaluation) detectedObjects(rule *ObjectRule, output Observation) (objects []Object) {
	isHandedOn := func(d Defect) bool { return rule.HandsOn(d.Class) }
	var found []Defect
	for _, k := range output.Candidates {
		classRule, _ := c.tool.Rule(k.Class)
		isValid := finite(k.Score, k.Box.W(), k.Box.H()) && k.Box.W() >= 0 && k.Box.H() >= 0
		d := c.newDefect(k)
		// A manifest that suppresses boxes across classes has already said that the strongest class counts.
		matters := isHandedOn(d) || classRule.Ignore && output.CrossClassIoU == 0
		if isValid && matters && reaches(k.Score, c.recipe.ReportAt) && c.admits(d, classRule) {
			found = append(found, d)
		}
	}
	if output.CrossClassIoU > 0 {
		slices.SortFunc(found, compareDefects)
		found = suppressAcrossClasses(found, output.CrossClassIoU)
	}
	for _, d := range singleObjects(found, isHandedOn) {
		o := Object{Box: d.Box, Outline: d.Mask.outline(), Class: d.Class, Score: d.Score, OtherClass: d.otherClass}
		if len(o.Outline) > 0 {
			o.Angle = uprightAngle(o.Outline, MinElongation)
		} else if len(d.Polygon) > 0 {
			o.Outline = d.Polygon
			o.Angle = uprightAngle(o.Outline, 1)
		}
		objects = append(objects, o)
	}
	return objects
}

// MinElongation is the ratio of length to width below which an object has no long axis, because that axis would mostly
// follow the noise of the outline.
const MinElongation = 1.2

// uprightAngle returns Object.Angle, from -90 to 90, for the smallest rectangle around an outline. It returns 0 if the
// ratio of that rectangle's sides is below minElongation.
func uprightAngle(outline []Point, minElongation float64) (angle float64) {
	hull := ConvexHull(outline)
	smallest := math.Inf(1)
	for i, a := range hull { // One side of the smallest rectangle lies along an edge of the convex hull.
		b := hull[(i+1)%len(hull)]
		along := Pose{Angle: math.Atan2(b.Y-a.Y, b.X-a.X) * 180 / math.Pi}
		box := hull.Map(along.ToTemplate).Bounds()
		if box.W()*box.H() >= smallest {
			continue
		}
		smallest = box.W() * box.H()
		switch {
		case box.W() >= minElongation*box.H():
			angle = along.Angle + 90
		case box.H() >= minElongation*box.W():
			angle = along.Angle
		default:
			angle = 0
		}
	}
	return math.Remainder(angle, 180)
}

// outline returns a polygon through the highest and the lowest foreground pixel of each column. It returns nil for a
// mask that is nil, empty or malformed.
func (m *Mask) outline() []Point {
	if m == nil || m.Height < 1 {
		return nil
	}
	lengths, _ := m.lengths()
	var tops, bottoms []Point
	at := 0
	for i, n := range lengths {
		for from := at; i%2 == 1 && from < at+n; from += m.Height - from%m.Height {
			x := float64(from/m.Height) + 0.5
			bottom := Point{X: x, Y: float64(min(from%m.Height+at+n-from, m.Height))}
			if last := len(tops) - 1; last >= 0 && tops[last].X == x {
				bottoms[last] = bottom
				continue
			}
			tops = append(tops, Point{X: x, Y: float64(from % m.Height)})
			bottoms = append(bottoms, bottom)
		}
		at += n
	}
	slices.Reverse(bottoms)
	return slices.Concat(tops, bottoms)
}
