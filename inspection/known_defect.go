package inspection

import "slices"

// KnownDefect is what people have said about the defect in a bad image. It decides which calls count as finding that
// defect, wherever misses are counted. The zero value is a defect of which nothing is known. See ADR 0177.
type KnownDefect struct {
	Marks   []Box  // Marks shows the defects, or the bad objects, in frame pixels. Without marks, any place counts.
	Class   string // Class is the defect's class, if it is known. It matters only if it is a fault of a code.
	Decided DecidedCalls
}

// KnownDefect returns what is known about the defect in a bad item. An object with a class that fails counts as marked.
func (it TestItem) KnownDefect() KnownDefect {
	k := KnownDefect{Marks: it.Boxes, Class: it.Class, Decided: it.Decided}
	for _, label := range it.Classes {
		if label.Object && label.Fails {
			k.Marks = append(slices.Clip(k.Marks), label.Crop)
		}
	}
	return k
}

// IsFoundBy reports whether d, a defect of judgement j, finds the known defect if d is called. That needs all of these:
//   - d is no object at the border, because no check has looked at such an object.
//   - d is no fault of a code, unless the known defect is one.
//   - d agrees with the operators' decisions.
//   - d overlaps a mark, if there are marks. Any overlap is enough, because model versions draw different boxes.
//   - If d belongs to an object, the mark means that object and not its neighbour.
//
// A call that finds the defect proves no model if Judgement.IsAuxiliary is true for it.
func (k KnownDefect) IsFoundBy(j *Judgement, d Defect) bool {
	if d.Class == ClassObjectAtBorder || IsCodeFault(d.Class) && !IsCodeFault(k.Class) || !k.Decided.Finds(j, d) {
		return false
	}
	return len(k.Marks) == 0 || slices.ContainsFunc(k.Marks, func(mark Box) bool {
		if d.Box.Overlap(mark) == 0 {
			return false
		}
		marked := j.markedObjects(mark)
		if object, known := j.ObjectOf(d); known {
			return slices.Contains(marked, object)
		}
		// The call for too few objects covers the whole region, but it cannot mean an object that was found.
		return len(marked) == 0 || !d.isTooFewObjects()
	})
}

// Finds returns the called defects of j that find the known defect.
func (k KnownDefect) Finds(j *Judgement) []Defect {
	return slices.DeleteFunc(slices.Clone(j.Called()), func(d Defect) bool { return !k.IsFoundBy(j, d) })
}

// ByPart returns the known defect of each bad part that the image shows. An image is one part, unless j has checked each
// of its objects. Then each marked object is a part, because a bad object may come alone in production, and so is each
// mark that means no object.
func (k KnownDefect) ByPart(j *Judgement) (parts []KnownDefect) {
	if len(k.Marks) == 0 || !j.ChecksObjects() {
		return []KnownDefect{k}
	}
	partOf := map[Box]int{}
	for _, mark := range k.Marks {
		place := mark
		if marked := j.markedObjects(mark); len(marked) == 1 {
			place = marked[0]
		}
		if _, known := partOf[place]; !known {
			partOf[place] = len(parts)
			parts = append(parts, KnownDefect{Class: k.Class, Decided: k.Decided})
		}
		part := &parts[partOf[place]]
		part.Marks = append(part.Marks, mark)
	}
	return parts
}

// Misses returns how many bad parts the image shows, and how many of them j does not find. A verdict that no defect
// explains, such as UNDETERMINED for a misshapen part, stops all parts, and so misses none.
func (k KnownDefect) Misses(j *Judgement) (parts, missed int) {
	for _, part := range k.ByPart(j) {
		parts++
		if j.Verdict == Pass || len(j.Called()) > 0 && len(part.Finds(j)) == 0 {
			missed++
		}
	}
	return parts, missed
}

// IsAuxiliary reports whether defect d was found by a side check, and so says nothing about whether the recipe's models
// work. The side checks are barcode reading, the checks of the objects' number, position and size and, if the recipe
// uses a model, all tools that do not use one.
func (j *Judgement) IsAuxiliary(d Defect) bool {
	withoutModel := func(g RegionResult) bool { return g.Name == d.Region && g.Model.Name == "" }
	isWrongNumber := d.ValueName() == ValueObjects ||
		(d.Count != nil || d.isForeign()) && d.Object == 0 && j.ChecksObjects()
	return IsCodeFault(d.Class) || d.isByObjectRule() || isWrongNumber ||
		j.checksWithModel() && slices.ContainsFunc(j.Regions, withoutModel)
}

// checksWithModel reports whether one of the recipe's checks uses a model. The detector of a belt is no check.
func (j *Judgement) checksWithModel() bool {
	hasModel := func(g RegionResult) bool { return g.Model.Name != "" || g.Tool == "" }
	if j.Facts != nil && j.Facts.IsWindow {
		return slices.ContainsFunc(j.Regions, hasModel)
	}
	return j.Model.Name != ""
}

// ChecksObjects reports whether one of the judged regions stands for each object that a finder has found.
func (j *Judgement) ChecksObjects() bool {
	return slices.ContainsFunc(j.Regions, func(g RegionResult) bool {
		return len(g.Objects) > 0 || len(g.Values) > 0 && g.Values[0].Name == ValueObjects
	})
}

// isTooFewObjects reports whether d says that an ObjectRule, a detector or a count has found too few objects.
func (d Defect) isTooFewObjects() bool {
	isNumber := d.ValueName() == ValueObjects || d.ValueName() == "count"
	return d.Class == ClassMissing && d.Count != nil || d.Class == ClassBelowLimit && isNumber
}

// ObjectOf returns the box of the object to which defect d belongs, and false if d belongs to no object.
func (j *Judgement) ObjectOf(d Defect) (Box, bool) {
	for _, g := range j.Regions {
		if g.Name == d.Region && d.Object >= 1 && d.Object <= len(g.Objects) {
			return g.Objects[d.Object-1].Box, true
		}
	}
	return Box{}, false
}

// markedObjects returns the boxes of the objects that a mark may mean. A mark with about the box of an object means only
// that object. Any other mark means each object in which the mark's centre lies, or whose centre lies in the mark.
func (j *Judgement) markedObjects(mark Box) (boxes []Box) {
	best, most := Box{}, 0.5
	for _, g := range j.Regions {
		for _, o := range g.Objects {
			if overlap := o.Box.Overlap(mark); overlap > most {
				best, most = o.Box, overlap
			}
			if (o.Box.encloses(mark.centre()) || mark.encloses(o.Box.centre())) && !slices.Contains(boxes, o.Box) {
				boxes = append(boxes, o.Box)
			}
		}
	}
	if best != (Box{}) {
		return []Box{best}
	}
	return boxes
}
