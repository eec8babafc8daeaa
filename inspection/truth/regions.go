package truth

import (
	"cmp"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// Region is the ground truth for one region that a tool checks.
type Region struct {
	inspection.RegionResult
	Truth   inspection.Truth // good, defective or undecided
	Defects []Defect         // Defects lists the defects that operators confirmed or drew in this region.
	// Suspect is true if this region might contain the frame's defect. The frame is known to be defective, but nobody
	// has said where.
	Suspect bool
}

// Regions labels each tool's region in a frame as good, defective or undecided, from the dispositions. It returns nil
// if the recipe has no tools.
//
// A region is defective if an operator confirmed or drew a defect in it. Marking the whole frame as bad does not say
// where the defect is, so it labels a region only if the frame has no other regions.
//
// A region is good in either of two cases:
//   - The frame is good, and [Frame.IsGoodFor] is true for the region's tool.
//   - All defects reported in the region were dismissed, and the frame has no defect at an unknown position.
func Regions(r inspection.Result) (regions []Region) {
	at := ScoredJudgementIndex(r)
	if at < 0 {
		return nil
	}
	j := r.Judgements[at]
	f := Of(r)
	var confirmed, cleared, open []Defect
	for _, d := range f.Defects {
		if d.Decision == inspection.Escape {
			d.Region = RegionAt(j, d.Box).Name
		}
		switch {
		case d.Decision == inspection.FalseCall:
			cleared = append(cleared, d)
		case d.Decision == "", d.By.AppliesToWholeFrame():
			open = append(open, d)
		default:
			confirmed = append(confirmed, d)
		}
	}
	unplaced := f.Truth == inspection.TruthDefective &&
		(len(confirmed) == 0 || len(within(confirmed, "")) > 0)

	for _, g := range j.Regions {
		region := Region{RegionResult: g, Truth: inspection.TruthUndecided, Defects: within(confirmed, g.Name)}
		switch {
		case f.Truth == inspection.TruthGood:
			if f.IsGoodFor(g.Tool) {
				region.Truth = inspection.TruthGood
			}
			region.Defects = nil
		case len(region.Defects) > 0, unplaced && len(j.Regions) == 1:
			region.Truth = inspection.TruthDefective
		case unplaced:
			region.Suspect = true
		case len(within(cleared, g.Name)) > 0 && len(within(open, g.Name)) == 0:
			region.Truth = inspection.TruthGood
		}
		regions = append(regions, region)
	}
	return regions
}

// IsGoodFor reports whether the frame is a trustworthy example of a good part for the given tool.
//
// An operator who dismisses a false call vouches only for the tool that made it. For example, dismissing dust at a
// gauge says nothing about scratches elsewhere. A good frame in which no defects were reported counts for every tool.
func (f Frame) IsGoodFor(tool string) bool {
	ofTool := func(d Defect) bool { return d.Tool == tool }
	return f.Truth == inspection.TruthGood && (len(f.Defects) == 0 || slices.ContainsFunc(f.Defects, ofTool))
}

func within(defects []Defect, region string) []Defect {
	return slices.DeleteFunc(slices.Clone(defects), func(d Defect) bool { return d.Region != region })
}

// RegionAt returns the smallest of a judgement's regions that contains the centre of b, a box in frame pixels. Regions
// with a model are preferred. It returns the zero value if no region matches or b is zero.
func RegionAt(j inspection.Judgement, b inspection.Box) inspection.RegionResult {
	centre := inspection.Point{X: (b.X1 + b.X2) / 2, Y: (b.Y1 + b.Y2) / 2}
	if j.Facts != nil && j.Facts.Pose != nil {
		centre = j.Facts.Pose.ToTemplate(centre)
	}
	around := slices.DeleteFunc(slices.Clone(j.Regions), func(g inspection.RegionResult) bool {
		return !inspection.BoxArea(g.Crop).Contains(centre)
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
