package inspection

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// CountObjects returns how many of the objects count towards the limits of an ObjectRule.
func CountObjects(objects []Object) (n int) {
	for _, o := range objects {
		if !o.Ignored {
			n++
		}
	}
	return n
}

// evaluateObjects judges a region with an ObjectRule, from the output for that region and for its finder. It returns
// the defects that count towards max_count.
func (c *evaluation) evaluateObjects(output, finder Observation) (counted []Defect) {
	if !c.geometryValid { // The frame's evaluation has already recorded why the image cannot be judged.
		return nil
	}
	rule := c.region.Each
	n := CountObjects(output.Objects)
	if c.facts.isBlank(n) {
		c.refuseFor(ReasonImageLimits, Problemf(CauseBlankImage,
			"the image is black or white all over, so an object could not be seen: check the light and the exposure"))
		return nil
	}
	if finder.TruncationScore > 0 && reaches(finder.TruncationScore, c.recipe.ReportAt) {
		c.refuse(ReasonModelOutput, "the finder's list is full, down to score %.3f, so an object may be missing: "+
			"raise report_at", finder.TruncationScore)
	}
	if n > rule.Max {
		const format = "%g objects were found and none was checked, because each.max is %g: " +
			"remove dirt and surplus parts, or raise each.max"
		c.refuseFor(ReasonImageLimits, beyondLimit(CauseTooManyObjects, format, float64(n), float64(rule.Max)))
		return nil
	}
	for i, o := range output.Objects {
		if !o.Ignored {
			counted = append(counted, c.evaluateObject(o, output.OfObjects[i])...)
		}
	}
	slices.SortFunc(c.called, compareDefects)
	c.evaluateResult(ToolResult{Values: c.objectValues(len(output.Objects) - n)}, Identity{})
	return counted
}

// isBlank reports whether the image is black or white to within sensor noise, as with a failed lamp or a covered lens.
// A few small objects hardly change these statistics, so an image with objects must be perfectly flat to be blank.
func (f *ImageFacts) isBlank(objects int) bool {
	const tolerance, noise, flat = 16, 8, 1 // grey levels
	isExtreme := min(f.Mean, math.MaxUint8-f.Mean) <= tolerance
	return isExtreme && (f.Contrast < flat || objects == 0 && f.Contrast <= noise)
}

// evaluateObject judges one object like a region, and adds the outcome to c. It returns the defects that count towards
// max_count.
func (c *evaluation) evaluateObject(o Object, seen Observation) (counted []Defect) {
	one := c.forRegion(c.region)
	one.object = &ObjectResult{Number: len(c.objects) + 1, Box: o.Box, FinderClass: o.Class, FinderScore: o.Score}
	switch {
	case o.AtBorder:
		d := one.regionDefect(ClassObjectAtBorder)
		d.Verdict = Review
		one.call(d, "it reaches the border, so it cannot be checked")
	case seen.NotLocated != nil:
		one.refuseByLocator(CauseNotLocated, seen.NotLocated)
	case !seen.Completed:
		one.refuse(ReasonModelOutput, "tool %s did not finish", c.region.Tool)
	default:
		counted = one.evaluateOutput(seen, Identity{}, true)
		one.checkRanges(o)
		if o.OtherClass != "" {
			one.callAmbiguous(o.Box, o.Class, o.OtherClass)
		}
	}
	c.objects = append(c.objects, one.objectResult(o, seen))
	c.called = append(c.called, one.called...)
	c.kept = append(c.kept, one.kept...)
	prefix := fmt.Sprintf("object %d: ", one.object.Number)
	for _, r := range one.refusals {
		c.refuseFor(r.reason, r.problem.Prefixed(prefix))
	}
	for _, note := range one.notes {
		c.notes = append(c.notes, prefix+note)
	}
	return counted
}

// objectResult returns the result of the object that c has evaluated.
func (c *evaluation) objectResult(o Object, seen Observation) ObjectResult {
	g := c.regionResult()
	out := *c.object
	out.Score = g.Score
	out.Verdict = g.Verdict
	out.Values = g.Values
	out.ClassEvidence = g.ClassEvidence
	out.Class, _ = g.Class()
	if scores := slices.Concat(seen.Distributions...); out.Class == "" && len(scores) > 0 {
		out.Class = slices.MaxFunc(scores, func(a, b Candidate) int { return cmp.Compare(a.Score, b.Score) }).Class
	}
	if at := slices.IndexFunc(
		c.called,
		func(d Defect) bool { return !d.isByObjectRule() },
	); out.Class == "" &&
		at >= 0 {
		out.Class = c.called[at].Class
	}
	out.Class = cmp.Or(out.Class, o.Class)
	return out
}

// objectValues counts the objects that c has evaluated. An object counts for its own class and for its finder's class.
func (c *evaluation) objectValues(ignored int) (values []Value) {
	names := c.recipe.NumberNames(*c.region)
	counts := map[string]int{ValueObjects: len(c.objects), ValueIgnoredObjects: ignored}
	for _, o := range c.objects {
		if o.Verdict != Pass {
			counts[ValueFailedObjects]++
		}
		for _, class := range slices.Compact([]string{o.FinderClass, o.Class}) {
			name := ObjectsOfClass(class)
			counts[name]++
			if class != "" && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	for _, name := range names {
		values = append(values, Value{Name: name, Number: new(float64(counts[name]))})
	}
	if least := c.region.Each.Min; least > 0 {
		values[0].Min = new(float64(least))
	}
	return values
}

// withoutObjects removes the finder's detections that c lists as objects from the detections that are kept as evidence.
// They would otherwise crowd out the weak defects, which are needed to choose a threshold.
func (c *evaluation) withoutObjects(kept []Defect) []Defect {
	if len(c.objects) == 0 {
		return kept
	}
	return slices.DeleteFunc(kept, func(d Defect) bool {
		isSame := func(o ObjectResult) bool { return o.Box == d.Box && o.FinderClass == d.Class }
		return d.Region == c.region.Each.Of && slices.ContainsFunc(c.objects, isSame)
	})
}

// OfObject returns the result of one of the region's objects in the form of a region's result. It returns g itself if
// there is no object with that number, so Defect.Object may be passed for any defect.
func (g RegionResult) OfObject(number int) RegionResult {
	if number < 1 || number > len(g.Objects) {
		return g
	}
	o := g.Objects[number-1]
	return RegionResult{
		Name:    g.Name,
		Tool:    g.Tool,
		Model:   g.Model,
		Box:     o.Box,
		Crop:    o.Box,
		Verdict: o.Verdict,
		Score:   o.Score,
		Values:  o.Values,
	}
}
