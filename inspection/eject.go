package inspection

import "slices"

// SkipsReview returns the value of Judgement.EjectOnly for j, which was judged with the recipe r (ADR 0143). It is true
// if the recipe has the key eject_only, and j fails for a called defect. A fallback verdict and an unfit image always
// need review, because a dim lamp, for example, would otherwise scrap good parts unnoticed. The receiver may be nil.
func (r *Recipe) SkipsReview(j *Judgement) bool {
	return r != nil && r.EjectOnly && j.Verdict == Fail && j.judgesItsPart() && len(j.Called()) > 0 &&
		!j.HasImageFault()
}

// EjectWarnings warns if the recipe only ejects and accepts an image of any darkness. SkipsReview then cannot tell a
// failed lamp from a bad part. This is not one of the recipe's Risks, because no bad part passes.
func (r *Recipe) EjectWarnings() []Problem {
	if least := r.Image.MinMean; !r.EjectOnly || least != nil && *least > 0 {
		return nil
	}
	return []Problem{Problemf("EJECTS_WITHOUT_IMAGE_LIMITS",
		"it only ejects and has no image limit for the light, so a failed lamp would eject good parts unnoticed: "+
			"set image.min_mean to two thirds of a good image's mean brightness")}
}

// isEjected reports whether Judgement.EjectOnly keeps a frame out of the review queue. It takes the same arguments as
// Effective.
//
// The mark covers only its own judgement, so a frame that also got a fallback verdict still needs review. The frame
// also needs review if an operator has dismissed the failing defect, and a defect with the verdict REVIEW remains.
func isEjected(js []Judgement, announced []Announcement, ds []Disposition) bool {
	marked := false
	for _, j := range js {
		if j.SpotCheck || j.Kind.Counts() && !j.EjectOnly {
			return false
		}
		marked = marked || j.EjectOnly
	}
	hasOtherCause := func(a Announcement) bool {
		return a.Verdict != Fail || a.Source == SourceFallback || a.Source == SourceCamera
	}
	return marked && !slices.ContainsFunc(announced, hasOtherCause) && Effective(js, announced, ds).Verdict == Fail
}
