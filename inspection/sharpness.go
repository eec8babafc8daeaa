package inspection

import "fmt"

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
