package inspection

import (
	"fmt"
	"slices"
)

// MaxSharpnessScale is the largest ImageLimits.SharpnessScale, and the most by which a JPEG decoder can shrink an image.
const MaxSharpnessScale = 8

// SharpnessScaleFor returns the least scale for a new limit of sharpness. It is never 1, because at full resolution the
// sensor's noise can make a blurred image read as sharp as a good one.
func SharpnessScaleFor(size Size) int {
	const largePixels = 2 << 20
	if size.Width*size.Height > largePixels {
		return 4
	}
	return 2
}

// LimitsSharpness reports whether l has a lower or an upper limit of sharpness.
func (l ImageLimits) LimitsSharpness() bool { return l.MinSharpness != nil || l.MaxSharpness != nil }

// CheckScale returns an error if the sharpness in f cannot be compared with the limits, because it is known to have been
// measured at another scale. That can happen only to stored measurements that are judged again by a changed recipe.
func (l ImageLimits) CheckScale(f ImageFacts) error {
	if !l.LimitsSharpness() || l.SharpnessScale == 0 || f.SharpnessScale == 0 || f.SharpnessScale == l.SharpnessScale {
		return nil
	}
	return fmt.Errorf("the sharpness was measured at scale %d, and sharpness_scale is %d",
		f.SharpnessScale, l.SharpnessScale)
}

// SharpnessShare returns the share of MinSharpness that an image needs, from 0 to 1. The sharpness of a well-focused
// image falls with the square of its contrast, as when there are fewer objects, whereas a blur hardly lowers the
// contrast. So the share is 1 from MinSharpnessFromContrast on, and falls in the same way below it.
func (l ImageLimits) SharpnessShare(f ImageFacts) float64 {
	full := l.MinSharpnessFromContrast
	if full == nil || !(f.Contrast < *full) {
		return 1
	}
	return f.Contrast * f.Contrast / (*full * *full)
}

// checkBlur refuses an image that is out of focus. An image without a part has no edges either, but is not called
// blurred: either min_contrast has refused it already, or the checks judge it as empty.
func (c *evaluation) checkBlur(f ImageFacts) {
	l := c.recipe.Image
	isFlat := l.MinContrast != nil && f.Contrast < *l.MinContrast
	if l.MinSharpness == nil || isFlat || c.foundNoObject {
		return
	}
	limit := *l.MinSharpness
	if share := l.SharpnessShare(f); share < 1 {
		limit = *roundLimitDown(share * limit)
	}
	c.checkMinimum(CauseBlurred, "sharpness", f.Sharpness, &limit)
}

// findsNoObject reports whether the recipe only looks for objects in this view, and has not found any. Uneven light
// gives an empty belt so much contrast that SharpnessShare alone would not tell it from a blurred image.
func (r *Recipe) findsNoObject(o Observation) bool {
	countsNothing := func(t Tool, seen Observation) bool {
		isObject := func(c Candidate) bool { return reaches(c.Score, DoubtfulScore) }
		return t.Detector == DetectorCount && !slices.ContainsFunc(seen.Candidates, isObject)
	}
	if len(r.Tools) == 0 {
		return countsNothing(r.Tool(""), o)
	}
	for _, g := range r.ToolRegions(o.View) {
		seen := o.Regions[g.Name]
		if isEmpty := g.Each != nil && len(seen.Objects) == 0; !isEmpty && !r.Finds(g.Tool) &&
			!countsNothing(r.Tool(g.Tool), seen) {
			return false
		}
	}
	return true
}
