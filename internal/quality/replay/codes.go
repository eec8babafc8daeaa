package replay

import (
	"maps"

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

// WithoutOtherCalls returns j without its reported defects if none of them is of a kind that could be the image's known
// defect, so that a recipe gets no credit for being right by accident. For example, a recipe that misses a scratch but
// reports an unreadable barcode would pass the next scratched part.
//
// A call that merely lies beside the marks stays, although it finds nothing. The gate then still objects to a draft that
// passes the image, because the mark may be imprecise.
func (im ReplayImage) WithoutOtherCalls(j inspection.Judgement) inspection.Judgement {
	known := im.KnownDefect()
	if !inspection.IsCodeFault(known.Class) {
		known.Marks = nil
	}
	called := j.Called()
	if im.Truth != inspection.TruthDefective || len(called) == 0 || len(known.Finds(&j)) > 0 {
		return j
	}
	j.Defects = j.Defects[len(called):]
	other := "another tool or value"
	if inspection.IsCodeFault(called[0].Class) {
		other = "a code"
	} else if called[0].Class == inspection.ClassObjectAtBorder {
		other = "an object at the border"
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
