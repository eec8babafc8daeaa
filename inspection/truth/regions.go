package truth

import (
	"cmp"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// IsGoodFor reports whether the frame is a trustworthy example of a good part for the given tool.
//
// An operator who dismisses a false call vouches only for the tool that made it. For example, dismissing dust at a
// gauge says nothing about scratches elsewhere. A good frame in which no defects were reported counts for every tool.
func (f Frame) IsGoodFor(tool string) bool {
	ofTool := func(d Defect) bool { return d.Tool == tool }
	return f.Truth == inspection.TruthGood && (len(f.Defects) == 0 || slices.ContainsFunc(f.Defects, ofTool))
}

// RegionAt returns the smallest of a judgement's regions that contains the centre of b, a box in frame pixels. Regions
// with a model are preferred, and a region of objects matches only on one of its objects. It returns the zero value if
// no region matches or b is zero.
func RegionAt(j inspection.Judgement, b inspection.Box) inspection.RegionResult {
	centre := inspection.Point{X: (b.X1 + b.X2) / 2, Y: (b.Y1 + b.Y2) / 2}
	for _, g := range j.Regions {
		isOnObject := func(o inspection.ObjectResult) bool { return inspection.BoxArea(o.Box).Contains(centre) }
		if b != (inspection.Box{}) && slices.ContainsFunc(g.Objects, isOnObject) {
			return g
		}
	}
	if j.Facts != nil && j.Facts.Pose != nil {
		centre = j.Facts.Pose.ToTemplate(centre)
	}
	around := slices.DeleteFunc(slices.Clone(j.Regions), func(g inspection.RegionResult) bool {
		return len(g.Objects) > 0 || !inspection.BoxArea(g.Crop).Contains(centre)
	})
	if len(around) == 0 || b == (inspection.Box{}) {
		return inspection.RegionResult{}
	}
	hasModel := func(g inspection.RegionResult) bool { return g.Model.Name != "" }
	// Prefer regions with a model, because only a model can learn from a missed defect.
	if slices.ContainsFunc(around, hasModel) {
		around = slices.DeleteFunc(around, func(g inspection.RegionResult) bool { return !hasModel(g) })
	}
	return slices.MinFunc(around, func(a, b inspection.RegionResult) int {
		return cmp.Compare(a.Crop.W()*a.Crop.H(), b.Crop.W()*b.Crop.H())
	})
}
