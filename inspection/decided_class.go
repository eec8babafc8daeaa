package inspection

import (
	"fmt"
	"slices"
	"strings"
)

// ClassNone is the class of a region whose class an operator has dismissed without giving it another one. It is also the
// defect class that an operator records with "None of these", as for a cracked cap among red and blue caps.
const ClassNone = "no_class"

// ValueAutomaticClass is the name of the value that keeps a classifier's answer after an operator has overruled it.
const ValueAutomaticClass = "automatic_class"

// ClassifiedRegion returns the region in which a classifier has called the defect with the given ID. If the defect
// is on one of the region's objects, the result describes that object, as in RegionResult.OfObject. ClassifiedRegion
// reports false if the judgement has no such defect, or if another kind of tool called it.
func (j *Judgement) ClassifiedRegion(defectID int) (RegionResult, bool) {
	whole, object, isClassified := j.classifiedPlace(defectID)
	return whole.OfObject(object), isClassified
}

// classifiedPlace is like ClassifiedRegion, but returns the whole region, and the object's number or 0.
func (j *Judgement) classifiedPlace(defectID int) (_ RegionResult, object int, isClassified bool) {
	at := slices.IndexFunc(j.Defects, func(d Defect) bool { return d.ID == defectID && d.Called })
	if at < 0 {
		return RegionResult{}, 0, false
	}
	d := j.Defects[at]
	for _, g := range j.Regions {
		// A recipe without tools has one region, which its defects do not name.
		if d.Tool != "" && g.Name != d.Region {
			continue
		}
		if name, _ := g.OfObject(d.Object).Class(); name != "" && (d.Class == name || d.Class == ClassWrong) {
			return g, d.Object, true
		}
	}
	return RegionResult{}, 0, false
}

// GiveClass completes a disposition whose ClassNumber gives a class to a region. It sets Class, and sets Kind by that
// class's rule. The recipe must be the one that made judgement j, to which d refers.
//
// The error wraps ErrInvalid if d names no defect of a classifier, if the classifier has no such class, or if d already
// has a name or a kind that contradicts the recipe.
func (r *Recipe) GiveClass(j *Judgement, d Disposition) (Disposition, error) {
	g, isClassified := j.ClassifiedRegion(d.DefectID)
	rules := r.Tool(g.Tool).Classifier
	if !isClassified || rules == nil {
		return d, fmt.Errorf("%w: no classifier has called defect %d of judgement %d: leave class_number out",
			ErrInvalid, d.DefectID, d.Judgement)
	}
	class, listed := rules.ByNumber(d.ClassNumber)
	if !listed {
		return d, fmt.Errorf(
			"%w: region %s has no class with the number %d: give a number that revision %d of %s lists",
			ErrInvalid,
			g.Name,
			d.ClassNumber,
			r.Revision,
			r.Name,
		)
	}
	kind := RealDefect
	var region Region // A recipe that sorts the whole image has no region, and demands no class.
	if at := slices.IndexFunc(r.Regions, func(k Region) bool { return k.Name == g.Name && k.Tool != "" }); at >= 0 {
		region = r.Regions[at]
	}
	if rules.MayPass(region, class.Name) {
		kind = FalseCall
	}
	if d.Kind != "" && d.Kind != kind || d.Class != "" && d.Class != class.Name {
		return d, fmt.Errorf("%w: class %d is %q, which means %s in region %s: leave kind and class out",
			ErrInvalid, class.Number, class.Name, kind, g.Name)
	}
	d.Kind = kind
	d.Class = class.Name
	return d, nil
}

// DecidedClass returns the class of region g after the operators' decisions, including those made in bulk. For an
// object, pass the result of RegionResult.OfObject.
//
// If no decision concerns the class, the result is g.Class(). Otherwise the last of these decisions applies:
//   - A disposition with a ClassNumber gives the region that class.
//   - A confirmed defect confirms the class for which the defect was called. If the operator named another defect class
//     instead, the region has ClassNone.
//   - A false call dismisses the class for which the defect was called, which leaves ClassNone.
//   - JudgedGood dismisses the class of a flagged region, unless an operator has given it a class that passes.
//
// The number is 0 for ClassNone and ClassUnsure.
func (r *Result) DecidedClass(g RegionResult) (name string, number int) {
	name, number = g.Class()
	if name == "" || len(r.Dispositions) == 0 {
		return name, number
	}
	automatic := SortClass{Name: name, Number: number, Pass: g.Verdict == Pass}
	class := automatic
	active := ActiveDispositions(r.Dispositions)
	isJudgedGood := applyDispositions(active).frame == JudgedGood
	for _, d := range active {
		if d.Kind == JudgedGood && isJudgedGood && !class.Pass {
			class = SortClass{Name: ClassNone}
		}
		whole, object, concernsClass := r.placeDecidedBy(d)
		if !concernsClass || whole.Name != g.Name || object != 0 && !whole.hasObjectAt(object, g.Box) {
			continue
		}
		// The defect may come from a containment, whose model gave the region another class than the line's model.
		calledName, calledNumber := whole.OfObject(object).Class()
		switch {
		case d.ClassNumber != 0:
			class = SortClass{Name: d.Class, Number: d.ClassNumber, Pass: d.Kind == FalseCall}
		case d.Kind == RealDefect && slices.Contains([]string{"", calledName, ClassWrong}, d.Class):
			class = SortClass{Name: calledName, Number: calledNumber}
		case d.Kind == FalseCall && calledName != automatic.Name:
			class = automatic
		default:
			class = SortClass{Name: ClassNone}
		}
	}
	return class.Name, class.Number
}

// placeDecidedBy returns the region and the object whose class d decides. It reports false if d concerns no defect of a
// classifier.
func (r *Result) placeDecidedBy(d Disposition) (_ RegionResult, object int, concernsClass bool) {
	if d.Kind != RealDefect && d.Kind != FalseCall || d.Judgement < 0 || d.Judgement >= len(r.Judgements) {
		return RegionResult{}, 0, false
	}
	return r.Judgements[d.Judgement].classifiedPlace(d.DefectID)
}

// hasObjectAt reports whether the object with the given number is the one that lies in the box. The box identifies an
// object across the judgements of a frame, which may number their objects differently.
func (g RegionResult) hasObjectAt(number int, box Box) bool {
	const sameObject = 0.5 // intersection over union
	overlap := g.OfObject(number).Box.Overlap(box)
	fitsBetter := func(o ObjectResult) bool { return o.Box.Overlap(box) > overlap }
	return overlap > sameObject && !slices.ContainsFunc(g.Objects, fitsBetter)
}

// withDecidedClasses returns the regions of one of r's judgements with the classes that operators have decided, also
// for their objects. The argument is not modified.
func (r *Result) withDecidedClasses(regions []RegionResult) []RegionResult {
	if len(r.Dispositions) == 0 {
		return regions
	}
	regions = slices.Clone(regions)
	for i := range regions {
		g := &regions[i]
		g.Values = r.decidedValues(*g)
		g.Objects = slices.Clone(g.Objects)
		for k := range g.Objects {
			o := &g.Objects[k]
			o.Values = r.decidedValues(g.OfObject(o.Number))
			if !isOverruled(o.Values) {
				continue
			}
			g.countObject(*o, -1)
			o.Class, _ = g.OfObject(o.Number).Class()
			g.countObject(*o, +1)
		}
	}
	return regions
}

// decidedValues returns a copy of the values of a region or an object. If an operator has overruled the class,
// ValueClass is the decided class, and ValueAutomaticClass replaces ValueClassNumber, so that a PLC gets no valid number.
func (r *Result) decidedValues(g RegionResult) []Value {
	values := slices.Clone(g.Values)
	automatic, _ := g.Class()
	decided, _ := r.DecidedClass(g)
	if decided == automatic {
		return values
	}
	values = slices.DeleteFunc(values, func(v Value) bool { return v.Name == ValueClass || v.Name == ValueClassNumber })
	return append([]Value{{Name: ValueClass, Text: decided}, {Name: ValueAutomaticClass, Text: automatic}}, values...)
}

// isOverruled reports whether values from decidedValues have a class that an operator has dismissed or changed.
func isOverruled(values []Value) bool {
	return slices.ContainsFunc(values, func(v Value) bool { return v.Name == ValueAutomaticClass })
}

// countObject changes the region's count of the objects that have o's class.
func (g *RegionResult) countObject(o ObjectResult, change float64) {
	if o.Class == o.FinderClass {
		return // The object counts for its finder's class in any case.
	}
	name := ObjectsOfClass(o.Class)
	at := slices.IndexFunc(g.Values, func(v Value) bool { return v.Name == name && v.Number != nil })
	if at < 0 {
		g.Values = append(g.Values, Value{Name: name, Number: new(max(change, 0))})
		return
	}
	g.Values[at].Number = new(*g.Values[at].Number + change)
}

// countsOverruledClass reports whether the named value counts the objects of a class, although an operator has
// overruled the class of one of the region's objects. The region must come from withDecidedClasses.
func (g RegionResult) countsOverruledClass(value string) bool {
	return strings.HasPrefix(value, ObjectsOfClass("")) &&
		slices.ContainsFunc(g.Objects, func(o ObjectResult) bool { return isOverruled(o.Values) })
}

// withDecidedDefects returns the called defects of one of r's judgements, without a class that an operator has
// overruled. Such a defect is left out if the operator dismissed it, and otherwise has the decided class.
func (r *Result) withDecidedDefects(judgement int) []Defect {
	j := &r.Judgements[judgement]
	if len(r.Dispositions) == 0 {
		return j.Called()
	}
	falseCalls := applyDispositions(r.Dispositions).falseCalls
	var defects []Defect
	for _, d := range j.Called() {
		if g, isClassified := j.ClassifiedRegion(d.ID); isClassified {
			if _, dismissed := falseCalls[defectRef{judgement, d.ID}]; dismissed {
				continue
			}
			automatic, _ := g.Class()
			if decided, _ := r.DecidedClass(g); decided != automatic {
				d.Class = decided
			}
		}
		defects = append(defects, d)
	}
	return defects
}

// GivenClasses returns a label for each region and each object to which an operator has given a class that still
// applies. The label of an object has the object's box as its Crop.
func (r *Result) GivenClasses() (labels []ClassLabel) {
	for _, d := range IndividualDispositions(r.Dispositions) {
		whole, object, concernsClass := r.placeDecidedBy(d)
		if !concernsClass || d.ClassNumber == 0 {
			continue
		}
		g := whole.OfObject(object)
		label := ClassLabel{
			Region: g.Name,
			Crop:   g.Crop,
			Number: d.ClassNumber,
			Name:   d.Class,
			Fails:  d.Kind == RealDefect,
			Object: object != 0,
		}
		if _, number := r.DecidedClass(g); number == d.ClassNumber && !slices.Contains(labels, label) {
			labels = append(labels, label)
		}
	}
	return labels
}
