package inspection

import (
	"maps"
	"slices"
)

// UnitResult says whether one unit of a part, such as one board of a panel, may pass.
type UnitResult struct {
	Unit string
	Good bool
	// Classes lists the classes of the unit's defects in sorted order. It omits defects that operators have dismissed.
	Classes []string
}

// Units returns the sorted names of the part's units, such as the boards of a panel. The names come from r.ViewUnits
// and r.Regions.
func (r *Recipe) Units() []string {
	units := slices.Collect(maps.Values(r.ViewUnits))
	for _, g := range r.Regions {
		if g.Unit != "" && !g.Exclude {
			units = append(units, g.Unit)
		}
	}
	slices.Sort(units)
	return slices.Compact(units)
}

// UnitEvidence summarises what one run found on one unit of a part, such as one board of a panel.
type UnitEvidence struct {
	Unit string
	// Clean is true if the unit was photographed and no fault affects it. A fault without a position, such as a blurred
	// image, affects all units in that image.
	Clean   bool
	Classes []string // Classes lists the classes of the unit's defects, as in UnitResult.Classes.
}

// ExamineUnits works out which units of a part, such as the boards of a panel, are free of faults. The argument frames
// contains all results of one run, and `missing` lists the views that did not arrive. If any frame was judged by
// another revision of the recipe, no unit counts as clean.
func (r *Recipe) ExamineUnits(frames []Result, missing []string) []UnitEvidence {
	sameRevision := !slices.ContainsFunc(frames, r.judgedByOtherRevision)
	var all []UnitEvidence
	for _, unit := range r.Units() {
		u := UnitEvidence{Unit: unit}
		clean := !slices.ContainsFunc(missing, func(view string) bool {
			return r.affectsUnit(view, unit)
		})
		seen := false
		for _, f := range frames {
			if r.affectsUnit(f.Frame.View, unit) {
				seen = seen || r.showsUnit(f.Frame.View, unit)
				clean = clean && r.unitVerdict(f, unit) == Pass
				u.Classes = append(u.Classes, r.unitClasses(f, unit)...)
			}
		}
		slices.Sort(u.Classes)
		u.Clean = sameRevision && seen && clean
		u.Classes = slices.Compact(u.Classes)
		all = append(all, u)
	}
	return all
}

func (r *Recipe) judgedByOtherRevision(f Result) bool {
	return slices.ContainsFunc(f.Judgements, func(j Judgement) bool {
		return j.Kind.Counts() && j.Recipe.Digest != "" && j.Recipe.Digest != r.Digest
	})
}

// affectsUnit reports whether a fault seen in `view` can count against `unit`, such as one board of a panel. It cannot
// if the view shows only other units.
func (r *Recipe) affectsUnit(view, unit string) bool {
	own, ok := r.ViewUnits[view]
	return !ok || own == unit || r.showsUnit(view, unit)
}

func (r *Recipe) showsUnit(view, unit string) bool {
	return r.ViewUnits[view] == unit ||
		slices.ContainsFunc(r.Regions, func(g Region) bool {
			return g.Unit == unit && !g.Exclude && g.applies(view)
		})
}

// inOtherUnitsOnly reports whether shape s touches some other unit but not `unit`. A unit is, for example, one board of
// a panel. s is in template coordinates.
func (r *Recipe) inOtherUnitsOnly(view, unit string, s Shape) (other bool) {
	for _, g := range r.Regions {
		if !g.Exclude && g.Unit != "" && g.applies(view) && s.touches(&g) {
			if g.Unit == unit {
				return false
			}
			other = true
		}
	}
	return other && r.ViewUnits[view] != unit
}

// concernsAllUnits reports whether a defect counts against all units of a part, such as all boards of a panel. It does
// if:
//   - it comes from a tool that reads the serial or lot, because the image may then show the wrong part, or
//   - it lies outside all units and has no score, such as a failed measurement.
func (r *Recipe) concernsAllUnits(d Defect) bool {
	return r.Tools[d.Tool].Identity != IdentityRule{} || d.Unit == "" && !r.IsScored(d)
}

// unitVerdict returns the verdict for one unit of the part, such as one board of a panel. It recomputes the frame's
// verdict as if an operator had dismissed the defects in all other units.
func (r *Recipe) unitVerdict(f Result, unit string) Verdict {
	ds := ActiveDispositions(f.Dispositions)
	js := slices.Clone(f.Judgements)
	for i, j := range f.Judgements {
		for k, d := range j.Defects {
			isLocal := j.Kind.Counts() && !r.concernsAllUnits(d)
			if isLocal && r.inOtherUnitsOnly(f.Frame.View, unit, j.Facts.templateShape(d)) {
				ds = append(ds, Disposition{Kind: FalseCall, Judgement: i, DefectID: d.ID})
				if d.Class == ClassEdgeNotFound { // Only the other unit is unmeasured, so dismiss an ordinary defect.
					js[i].Defects = slices.Clone(js[i].Defects)
					js[i].Defects[k].Class = ClassMissing
				}
			}
		}
	}
	return Effective(js, f.Announced, ds).Verdict
}

func (r *Recipe) unitClasses(f Result, unit string) (classes []string) {
	if f.Effective.Verdict == Pass {
		return nil
	}
	falseCalls := applyDispositions(f.Dispositions).falseCalls
	for i, j := range f.Judgements {
		for _, d := range j.Defects {
			_, dismissed := falseCalls[defectRef{i, d.ID}]
			if d.Called && !dismissed && j.Kind.Counts() && d.Unit == unit {
				classes = append(classes, d.Class)
			}
		}
	}
	return classes
}
