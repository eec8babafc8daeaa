package inspection

import (
	"fmt"
	"maps"
	"slices"
)

// ValueTotalObjects names the number of a detector's objects of all classes. It is also the WrongCount.Class of a wrong
// total.
const ValueTotalObjects = "total_objects"

// countedClasses returns the sorted classes whose rules have Expect.
func (t Tool) countedClasses() []string {
	classes := slices.Sorted(maps.Keys(t.Classes))
	return slices.DeleteFunc(classes, func(class string) bool { return t.Classes[class].Expect == nil })
}

// countNames returns the names of the values in which a taught detector's counts are recorded.
func (t Tool) countNames() (names []string) {
	for _, class := range t.countedClasses() {
		names = append(names, ObjectsOfClass(class))
	}
	if t.Objects.Total != nil {
		names = append(names, ValueTotalObjects)
	}
	if t.Objects.IgnoreBorder != 0 {
		names = append(names, ValueIgnoredObjects)
	}
	return names
}

func (r DetectorRules) limitsTotal() bool { return r.Total != nil || r.OfferedTotal != nil }

// countingRule returns the rule of a class. A class without Expect gets the usual scores, because it counts for the total.
func (t Tool) countingRule(class string) ClassRule {
	rule, _ := t.Rule(class)
	if rule.Expect == nil {
		rule.PresentAt = FoundScore
		rule.DoubtfulAt = DoubtfulScore
	}
	return rule
}

// Counts reports whether the score of d suffices for a count, wherever d lies.
func (t Tool) Counts(d Defect) bool {
	rule := t.countingRule(d.Class)
	return (rule.Expect != nil || rule.Ignore && t.Detector.LearnsParts()) && reaches(d.Score, rule.PresentAt)
}

// isPresent reports whether the detector is sure of a box that lies where objects count.
func (c *evaluation) isPresent(d Defect) bool {
	rule := c.tool.countingRule(d.Class)
	return reaches(d.Score, rule.PresentAt) && c.containsCentre(d) && c.admits(d, rule)
}

func (c *evaluation) isCounted(p detectedPart) bool {
	return !p.object.Ignored && c.isPresent(p.Defect)
}

// tally is a number of objects with its limits. The true number lies between `found` and `possible`, which includes the
// doubtful boxes.
type tally struct {
	class           string
	rule            ClassRule // rule.Expect is nil if the number has only an offered limit.
	found, possible int
}

func (t tally) mayBeWithin(limits *Count) bool {
	return limits == nil || t.found <= limits.Max && limits.Min <= t.possible
}

// checkCounts reports a defect for each class with too few or too many objects, and for a wrong total.
func (c *evaluation) checkCounts(o Observation, parts []detectedPart) {
	var boxes []Defect
	ignored := 0
	for _, p := range parts {
		if !p.object.Ignored {
			boxes = append(boxes, p.Defect)
		} else if c.isPresent(p.Defect) {
			ignored++
		}
	}
	var tallies []tally
	classes := c.tool.countedClasses()
	objects := c.expectedObjects(o, boxes, classes)
	for _, class := range classes {
		t := tally{class: class, rule: c.tool.Classes[class]}
		t.found = c.count(objects, class, t.rule)
		if o.AnomalyLabels != nil && !slices.Contains(o.AnomalyLabels, class) {
			t.found = c.countGoodAppearance(o, t.rule)
		}
		t.possible = t.found + c.countDoubtful(boxes, objects, func(d Defect) bool { return d.Class == class })
		tallies = append(tallies, t)
		if c.tool.Detector != "" {
			c.values = append(c.values, countValue(ObjectsOfClass(class), t.found, t.rule.Expect))
		}
	}
	if rules := c.tool.Objects; rules.limitsTotal() {
		all := singleObjects(boxes, c.isPresent)
		t := tally{class: ValueTotalObjects, rule: ClassRule{Expect: rules.Total, Offered: rules.OfferedTotal}}
		t.found = len(all)
		t.possible = t.found + c.countDoubtful(boxes, all, func(Defect) bool { return true })
		tallies = append(tallies, t)
		if rules.Total != nil { // An offer that nobody has accepted adds nothing to what other systems receive.
			c.values = append(c.values, countValue(ValueTotalObjects, t.found, rules.Total))
		}
	}
	if c.tool.Objects.IgnoreBorder != 0 {
		c.values = append(c.values, countValue(ValueIgnoredObjects, ignored, nil))
	}
	// The offered limits are one rule, so they spare an image only if it meets them all.
	meetsOffer := !slices.ContainsFunc(tallies, func(t tally) bool { return !t.mayBeWithin(t.rule.widest()) })
	for _, t := range tallies {
		c.judgeCount(t, meetsOffer)
	}
}

// widest returns the limits that would apply if a person accepted the offer.
func (r ClassRule) widest() *Count {
	if r.Offered != nil {
		return r.Offered
	}
	return r.Expect
}

// countDoubtful returns the number of wanted boxes that score from DoubtfulAt up to PresentAt, and that do not merely
// repeat one of the counted objects.
func (c *evaluation) countDoubtful(boxes []Defect, counted []singleObject, isWanted func(Defect) bool) (n int) {
	for _, d := range boxes {
		rule := c.tool.countingRule(d.Class)
		isDoubtful := rule.DoubtfulAt > 0 && reaches(d.Score, rule.DoubtfulAt) && !reaches(d.Score, rule.PresentAt)
		isSame := func(o singleObject) bool { return o.Box.Overlap(d.Box) >= duplicateOverlap }
		if isWanted(d) && isDoubtful && c.containsCentre(d) && c.admits(d, rule) &&
			!slices.ContainsFunc(counted, isSame) {
			n++
		}
	}
	return n
}

// judgeCount compares a number of objects with its limits. The verdict is REVIEW if it depends on doubtful boxes, or on
// whether a person accepts the offered limits.
func (c *evaluation) judgeCount(t tally, meetsOffer bool) {
	expected := t.rule.Expect
	if expected == nil || expected.Min <= t.found && t.possible <= expected.Max {
		return
	}
	d := c.regionDefect(ClassSurplus)
	if t.found < expected.Min {
		d.Class = ClassMissing
	}
	d.Code = t.rule.Code
	d.Severity = t.rule.Severity
	d.Count = &WrongCount{Class: t.class, Found: t.found, Expected: *expected}
	note := fmt.Sprintf("%d of class %s found, %v expected", t.found, t.class, *expected)
	if t.class == ValueTotalObjects {
		note = fmt.Sprintf("%d objects found in all, %v expected", t.found, *expected)
	}
	switch {
	case t.mayBeWithin(expected):
		d.Verdict = Review
		note += fmt.Sprintf(", and %d more are doubtful", t.possible-t.found)
		if d.Class == ClassSurplus {
			d.Count.Found = t.possible
		}
	case meetsOffer:
		d.Verdict = Review
		note += ", and nobody has accepted the wider rule that teaching has offered"
	}
	c.call(d, note)
}

// countValue returns the value that records a number of objects. The limits may be nil.
func countValue(name string, found int, limits *Count) Value {
	v := Value{Name: name, Number: new(float64(found))}
	if limits != nil {
		v.Min = new(float64(limits.Min))
	}
	if limits != nil && limits.Max != NoMaximum {
		v.Max = new(float64(limits.Max))
	}
	return v
}

// expectedObjects returns the objects of the given classes, each with one box, and reports those whose class is
// ambiguous. It leaves that report to the check of each object if there is one.
func (c *evaluation) expectedObjects(output Observation, boxes []Defect, classes []string) (objects []singleObject) {
	if len(classes) == 0 {
		return nil
	}
	presentAt := 1.0
	for _, class := range classes {
		presentAt = min(presentAt, c.tool.Classes[class].PresentAt)
	}
	isExpected := func(d Defect) bool { return slices.Contains(classes, d.Class) }
	present := slices.DeleteFunc(slices.Clone(boxes), func(d Defect) bool {
		rule, _ := c.tool.Rule(d.Class)
		if !isExpected(d) {
			rule.PresentAt = presentAt
		}
		return !reaches(d.Score, rule.PresentAt) || !c.containsCentre(d) || !c.largeEnough(rule, d)
	})
	// The answers of a classifier all have the same box, and its classes do not exclude each other in every model.
	if output.Classifies {
		for _, d := range present {
			objects = append(objects, singleObject{Defect: d})
		}
		return objects
	}
	objects = singleObjects(present, isExpected)
	for _, o := range objects {
		checks := func(g Region) bool {
			return g.Each != nil && c.region != nil && g.Each.Of == c.region.Name && g.Each.HandsOn(o.Class)
		}
		if o.otherClass != "" && c.admits(o.Defect, c.tool.Classes[o.Class]) &&
			!slices.ContainsFunc(c.recipe.Regions, checks) {
			c.callAmbiguous(o.Box, o.Class, o.otherClass)
		}
	}
	return objects
}

// count returns the number of objects of a class, for comparison with rule.Expect. It normally leaves out objects in
// excluded areas. If the total with those objects exceeds Expect.Max, it returns that total, so that an excluded area
// cannot hide a surplus.
func (c *evaluation) count(objects []singleObject, class string, rule ClassRule) int {
	var all, admitted int
	for _, o := range objects {
		d := o.Defect
		if d.Class != class {
			continue
		}
		if c.assignIncluded(&d) {
			all++
		}
		if c.admits(d, rule) {
			admitted++
		}
	}
	if all > rule.Expect.Max {
		return all
	}
	return admitted
}
