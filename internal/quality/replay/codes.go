package replay

import (
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// matchingOnlyStated returns a copy of r that checks a barcode against the frame's serial or lot number only if the
// frame has one. Uploaded test images have neither, and would otherwise all fail.
func matchingOnlyStated(r inspection.Recipe) *inspection.Recipe {
	r.OnlyStated = true
	r.Tools = maps.Clone(r.Tools)
	for name, tool := range r.Tools {
		for _, use := range []*inspection.IdentityUse{&tool.Identity.Serial, &tool.Identity.Lot} {
			if *use == inspection.IdentityMatches {
				*use = inspection.IdentitySets
			}
		}
		r.Tools[name] = tool
	}
	return &r
}

// WithoutOtherCalls returns j without its reported defects if none of them is the image's known defect, so that a recipe
// gets no credit for being right by accident. For example, a recipe that misses a scratch but reports an unreadable
// barcode would pass the next scratched part.
func (im ReplayImage) WithoutOtherCalls(j inspection.Judgement) inspection.Judgement {
	proves := func(d inspection.Defect) bool {
		marks := func(b inspection.Box) bool { return d.Box.Overlap(b) > 0 }
		atConfirmed := len(im.Boxes) == 0 || slices.ContainsFunc(im.Boxes, marks)
		return !inspection.IsCodeFault(d.Class) || inspection.IsCodeFault(im.Class) && atConfirmed
	}
	called := j.Called()
	if im.Truth != inspection.TruthDefective || len(called) == 0 || slices.ContainsFunc(im.Finds(&j), proves) {
		return j
	}
	j.Defects = j.Defects[len(called):]
	other := "another tool or value"
	if inspection.IsCodeFault(called[0].Class) {
		other = "a code"
	}
	j.Detail = "only " + other + " fails, and it is not the confirmed defect: " + j.Detail
	j.Reason = inspection.ReasonNone
	j.Verdict = inspection.Pass
	// An image that could not be inspected properly must not end up as PASS.
	if j.Source != inspection.SourceModel {
		j.Verdict = inspection.Undetermined
	}
	return j
}
