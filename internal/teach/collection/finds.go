package collection

import (
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/thresholds"
)

// scoreWith sets the image's verdicts from j, which is the recorded judgement with a classifier's held-out answers. In a
// bad image, only what finds the known defect counts, and each marked object is scored by itself (ADR 0177).
func (im *image) scoreWith(scorer thresholds.Scorer, recorded, j inspection.Judgement) {
	view := im.item.Frame.View
	isBad := im.item.Kind.Truth() == inspection.TruthDefective
	// A held-out score knows no mask and no minimum size, so it must not hide that a station passes a bad part.
	passes := func(j inspection.Judgement) bool { return scorer.Score(view, j, nil).Verdict == inspection.Pass }
	if isBad && passes(recorded) {
		im.heldOut = nil
	}
	im.Image = scorer.Score(view, j, im.heldOut)
	// Nor must it hide that a station stops a good part, as it does if a new finder gives the model other crops.
	if !isBad && im.Verdict == inspection.Pass && !passes(recorded) {
		im.Image = scorer.Score(view, recorded, nil)
	}
	im.verdict = im.Verdict
	im.marks = scorer.Marks(im.Image)
	if !isBad || j.Verdict == inspection.Undetermined {
		return
	}
	known := im.item.KnownDefect()
	for i, part := range known.ByPart(&j) {
		own := withOnlyFinds(j, part)
		heldOut := slices.DeleteFunc(slices.Clone(im.heldOut), func(d inspection.Defect) bool {
			return passes(own) || !coversMark(&j, part, d)
		})
		scored := scorer.Score(view, own, heldOut)
		isMissed := scored.Verdict == inspection.Pass
		if wasMissed := im.Verdict == inspection.Pass; i == 0 || isMissed && !wasMissed ||
			isMissed == wasMissed && scored.Score < im.Score {
			im.Image = scored
		}
		if len(known.Marks) > 0 && j.ChecksObjects() {
			im.markedObjects++
			if isMissed {
				im.missedObjects++
			}
		}
	}
}

// withOnlyFinds returns j without the defects that cannot find the known defect. That includes the candidates that are
// not called, because a lower threshold would call them.
func withOnlyFinds(j inspection.Judgement, known inspection.KnownDefect) inspection.Judgement {
	own := j
	own.Defects = slices.DeleteFunc(slices.Clone(j.Defects), func(d inspection.Defect) bool {
		return !known.IsFoundBy(&j, d)
	})
	if len(j.Called()) > 0 && len(own.Called()) == 0 {
		own.Verdict = inspection.Pass
		if j.Source != inspection.SourceModel { // An image that was not inspected properly must not end up as PASS.
			own.Verdict = inspection.Undetermined
		}
	}
	return own
}

// coversMark reports whether a held-out score, which has no box, belongs to a crop in which the known defect can lie.
func coversMark(j *inspection.Judgement, known inspection.KnownDefect, heldOut inspection.Defect) bool {
	at := slices.IndexFunc(j.Regions, func(g inspection.RegionResult) bool { return g.Name == heldOut.Region })
	if at < 0 { // The model has learned the whole image.
		return true
	}
	heldOut.Box = j.Regions[at].OfObject(heldOut.Object).Box
	return known.IsFoundBy(j, heldOut)
}
