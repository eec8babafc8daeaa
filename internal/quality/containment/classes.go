package containment

import (
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// wrongClasses returns the regions and objects that have passed under another class than the new judgement j gives
// them, so that a PLC has sorted them wrongly. A region that fails in j has a defect already, and one that had no class
// was not sorted.
func wrongClasses(r *inspection.Result, j *inspection.Judgement) []inspection.ClassChange {
	if j.Source != inspection.SourceModel {
		return nil
	}
	changes := inspection.ClassChanges(r.MeasuredRegions(), j.Regions)
	return slices.DeleteFunc(changes, func(c inspection.ClassChange) bool {
		hadClass := c.Before.Name != inspection.ClassUnsure && c.Before.Name != inspection.ClassNone
		// The class that an operator has given has no number. Only its name says whether the new class agrees.
		isDecided := c.Before.Number == 0
		mayHavePassed := c.Before.Verdict == inspection.Pass || isDecided && r.Effective.Verdict != inspection.Fail
		return !hadClass || !mayHavePassed || c.Before.Name == c.After.Name || c.After.Verdict != inspection.Pass
	})
}

// withClassDefects returns j with one more called defect for each change. The hold then shows the operator where to
// look, and ends with a decision on that defect like any other hold.
func withClassDefects(j inspection.Judgement, changes []inspection.ClassChange) inspection.Judgement {
	if len(changes) == 0 {
		return j
	}
	j.Defects = slices.Clone(j.Called())
	for _, c := range changes {
		j.Defects = append(j.Defects, classDefect(c, len(j.Defects)+1))
	}
	if j.Verdict == inspection.Pass {
		j.Verdict = inspection.Review
		j.Reason = inspection.ReasonDefect
		j.Detail = "the part has passed with another class: " + changes[0].String()
	}
	return j
}

func classDefect(c inspection.ClassChange, id int) inspection.Defect {
	d := inspection.Defect{
		ID:      id,
		Class:   inspection.ClassWrong,
		Score:   1,
		Box:     c.After.Box,
		Tool:    c.After.Tool,
		Object:  c.After.Object,
		Called:  true,
		Verdict: inspection.Review,
	}
	if d.Tool != "" { // The defects of a recipe without tools name no region.
		d.Region = c.After.Region
	}
	return d
}

// describeDefect returns the kind of defect d, or the two classes if d stands for one of the changes.
func describeDefect(d inspection.Defect, changes []inspection.ClassChange) string {
	for _, c := range changes {
		if d.Box == c.After.Box && d.Same(classDefect(c, d.ID)) {
			return c.Before.Name + " → " + c.After.Name
		}
	}
	return d.Kind()
}
