package inspection

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// LimitsFor derives image limits by multiplying the values measured on good images by these factors. See
// benchmarks/tools.md for how they were chosen.
const (
	minMeanFactor      = 0.5
	maxMeanFactor      = 1.5
	minContrastFactor  = 0.5
	minSharpnessFactor = 0.4
)

// LimitsFor derives a recipe's image limits from measurements of good images. The limits accept those images with a
// wide margin, but catch a frozen camera, a failed lamp or a lens that is clearly out of focus. If the images differ in
// size, any size is allowed. If there are no images, only RefuseRepeated is set. All images must have been measured at one
// scale.
func LimitsFor(good []ImageFacts) ImageLimits {
	limits := ImageLimits{RefuseRepeated: true}
	if len(good) == 0 {
		return limits
	}
	size := Size{good[0].Width, good[0].Height}
	var means, contrasts, sharpnesses []float64
	for _, f := range good {
		means = append(means, f.Mean)
		contrasts = append(contrasts, f.Contrast)
		sharpnesses = append(sharpnesses, f.Sharpness)
		if size != (Size{f.Width, f.Height}) {
			size = Size{}
		}
	}
	roundDown := func(x float64) *float64 { return new(math.Floor(10*x) / 10) }
	limits.Size = map[string]Size{"*": size}
	limits.SharpnessScale = good[0].SharpnessScale
	limits.MinMean = roundDown(minMeanFactor * slices.Min(means))
	limits.MaxMean = new(min(math.Ceil(maxMeanFactor*slices.Max(means)), math.MaxUint8))
	limits.MinContrast = roundDown(minContrastFactor * slices.Min(contrasts))
	limits.MinSharpness = roundDown(minSharpnessFactor * slices.Min(sharpnesses))
	return limits
}

// YAML formats the limits as the "image" section of a recipe, with a comment on each line.
func (l ImageLimits) YAML() string {
	var text strings.Builder
	line := func(setting, comment string) {
		fmt.Fprintf(&text, "%-30s # %s\n", setting, comment)
	}
	bound := func(key string, value *float64, comment string) {
		if value != nil {
			line("  "+key+": "+strconv.FormatFloat(*value, 'f', -1, 64), comment)
		}
	}
	line("image:", "a frame outside these limits cannot pass")
	if len(l.Size) > 0 {
		line("  "+sizeLine(l.Size), "px")
	}
	bound("min_mean", l.MinMean, "darker: the lamp has failed")
	bound("max_mean", l.MaxMean, "brighter: overexposed")
	bound("min_contrast", l.MinContrast, "flatter: no part, or a covered lens")
	bound("min_sharpness", l.MinSharpness, "less: out of focus")
	bound("max_sharpness", l.MaxSharpness, "more: the image is noise")
	if l.SharpnessScale > 0 {
		line("  sharpness_scale: "+strconv.Itoa(l.SharpnessScale), "any format is shrunk by this factor, then measured")
	}
	if l.RefuseRepeated {
		line("  refuse_repeated: true", "the same image again: the camera is frozen")
	}
	return text.String()
}

// Violation checks an image's mean brightness, contrast and sharpness against l. It returns a description of what is
// out of range, or "" if nothing is.
func (l ImageLimits) Violation(f ImageFacts) string {
	c := evaluation{recipe: &Recipe{Image: l}}
	c.checkImageFacts(&f, nil)
	return strings.Join(refusalDetails(c.refusals), "; ")
}
