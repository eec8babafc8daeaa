package inspection

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// ImageNeeds says what a product's checks need from its image limits. The zero value suits checks that fail by themselves if
// the part is absent, such as a gauge. An empty image must then reach those checks, because an absent part is a fault
// of the part and not of the camera.
type ImageNeeds struct {
	// NeedsPart is true if the checks only look for defects, so that an image without a part might pass them.
	NeedsPart bool
	// IsLoose is true if the number of objects, and with it the image's brightness, varies from image to image.
	IsLoose bool
	// RefusesNoise is true for a taught detector, which finds nothing in an image of noise.
	RefusesNoise bool
	// TellsNoProduct is true if the checks call only the defects that they know, so that another product would pass them.
	TellsNoProduct bool
}

// ImageNeeds returns what the recipe's checks need from its image limits.
func (r *Recipe) ImageNeeds() ImageNeeds {
	tools := slices.Collect(maps.Values(r.Tools))
	if len(tools) == 0 {
		tools = append(tools, r.Tool(""))
	}
	s := ImageNeeds{
		NeedsPart: true,
		IsLoose:   slices.ContainsFunc(r.Regions, func(g Region) bool { return g.Each != nil }),
	}
	for _, t := range tools {
		findsDefects := len(t.Classes) > 0 && !t.Detector.LearnsParts() && t.countNames() == nil
		s.NeedsPart = s.NeedsPart && findsDefects
		s.IsLoose = s.IsLoose || t.Detector == DetectorFinder
		s.RefusesNoise = s.RefusesNoise || t.Detector == DetectorCount || t.Detector == DetectorDefects
	}
	s.NeedsPart = s.NeedsPart && !s.IsLoose
	s.TellsNoProduct = !slices.ContainsFunc(tools, func(t Tool) bool { return t.Detector != DetectorDefects })
	return s
}

// LimitsFor derives the image limits of every kind of product from measurements of good images, which must all have one
// SharpnessScale. The limits accept those images with a wide margin, but refuse a failed lamp, half the light, and a
// lens that is clearly out of focus. If the images differ in size, any size is allowed. Without an image, there is no
// limit. See ADR 0175, and benchmarks/tools.md for the rates on real images.
func LimitsFor(good []ImageFacts, needs ImageNeeds) (limits ImageLimits) {
	if len(good) == 0 {
		return limits
	}
	size := Size{good[0].Width, good[0].Height}
	if slices.ContainsFunc(good, func(f ImageFacts) bool { return size != Size{f.Width, f.Height} }) {
		size = Size{}
	}
	limits.Size = map[string]Size{"*": size}
	limits.SharpnessScale = good[0].SharpnessScale
	if needs.TellsNoProduct {
		limits.Profile = profileLimitFor(good)
	}
	limits.MinMean = roundLimitDown(needs.minMean(good))
	limits.MaxMean = new(math.Ceil(needs.maxMean(good)))

	const leastContrast, noiseSharpness, countLeeway = 0.5, 4, 2.5
	flattest, _ := rangeOf(good, func(f ImageFacts) float64 { return f.Contrast })
	softest, sharpest := rangeOf(good, func(f ImageFacts) float64 { return f.Sharpness })
	sharpnessShare, contrastShare := needs.blurShares(len(good))
	limits.MinSharpness = roundLimitDown(sharpnessShare * softest)
	if needs.NeedsPart {
		limits.MinContrast = roundLimitDown(leastContrast * flattest)
	} else {
		limits.MinSharpnessFromContrast = roundLimitDown(contrastShare * flattest)
		sharpest *= countLeeway // The sharpness grows with the number of objects.
	}
	if needs.RefusesNoise {
		limits.MaxSharpness = new(math.Ceil(noiseSharpness * sharpest))
	}
	return limits
}

func (s ImageNeeds) minMean(good []ImageFacts) float64 {
	// The limit lies midway between 20 % less light, which must pass, and half the light, which must not.
	const lessLight = 0.65
	if s.IsLoose {
		// Bright objects that cover up to half of the image raise its mean by at most one standard deviation.
		background, _ := rangeOf(good, func(f ImageFacts) float64 { return f.Mean - f.Contrast })
		return lessLight * max(background, 0)
	}
	// If the images differ much, the limit rises to refuse the brightest in half the light, but stays below the darkest.
	const aboveHalf, belowDarkest = 0.55, 0.9
	darkest, brightest := rangeOf(good, func(f ImageFacts) float64 { return f.Mean })
	return min(max(lessLight*darkest, aboveHalf*brightest), belowDarkest*darkest)
}

func (s ImageNeeds) maxMean(good []ImageFacts) float64 {
	const moreLight, nearlyWhite = 0.5, math.MaxUint8 - 1
	// Without its dark part, a backlit image is as bright as its background. If the part covers up to 69 % of the image,
	// that background lies at most this many standard deviations above the mean.
	toBackground := 1.5
	if s.NeedsPart {
		toBackground = 0
	}
	_, brightest := rangeOf(good, func(f ImageFacts) float64 { return f.Mean })
	_, limit := rangeOf(good, func(f ImageFacts) float64 {
		return f.Mean + max(moreLight*f.Mean, toBackground*f.Contrast, 1)
	})
	return max(min(limit, nearlyWhite), brightest)
}

// blurShares returns min_sharpness as a share of the lowest sharpness of the good images, and
// min_sharpness_from_contrast as a share of their lowest contrast. A blur also lowers the contrast a little, so the
// second share is usually below 1.
func (s ImageNeeds) blurShares(images int) (ofSharpness, ofContrast float64) {
	const enoughImages = 5
	switch {
	case s.IsLoose: // The next image may show far fewer objects.
		return 0.2, 1
	case images < enoughImages: // These show little of how much good images vary.
		return 0.3, 0.8
	}
	return 0.4, 0.8
}

func rangeOf(images []ImageFacts, measure func(ImageFacts) float64) (lowest, highest float64) {
	lowest, highest = math.Inf(1), math.Inf(-1)
	for _, f := range images {
		lowest = min(lowest, measure(f))
		highest = max(highest, measure(f))
	}
	return lowest, highest
}

// roundLimitDown keeps one decimal. It ignores the floating-point error of a product, so 0.65 of 100 stays 65.
func roundLimitDown(x float64) *float64 { return new(math.Floor(10*x+1e-6) / 10) }

// ImageLimit is one number in a recipe's section `image`.
type ImageLimit struct {
	Key     string
	Value   float64
	comment string
}

// SharpnessScaleKey is the Key of ImageLimits.SharpnessScale.
const SharpnessScaleKey = "sharpness_scale"

// Numbers returns the numbers that l has, in the order in which a recipe lists them.
func (l ImageLimits) Numbers() (all []ImageLimit) {
	add := func(key string, value *float64, comment string) {
		if value != nil {
			all = append(all, ImageLimit{key, *value, comment})
		}
	}
	add("min_mean", l.MinMean, "darker: the lamp has failed")
	add("max_mean", l.MaxMean, "brighter: overexposed")
	add("min_contrast", l.MinContrast, "flatter: no part, or a covered lens")
	add("min_sharpness", l.MinSharpness, "less: out of focus")
	add("min_sharpness_from_contrast", l.MinSharpnessFromContrast, "a flatter image needs less sharpness")
	add("max_sharpness", l.MaxSharpness, "more: the image is noise")
	if l.SharpnessScale > 0 {
		add(SharpnessScaleKey, new(float64(l.SharpnessScale)), "any format is shrunk by this factor, then measured")
	}
	return all
}

// NumbersByKey is like Numbers, but returns a map.
func (l ImageLimits) NumbersByKey() map[string]float64 {
	byKey := map[string]float64{}
	for _, n := range l.Numbers() {
		byKey[n.Key] = n.Value
	}
	return byKey
}

// String returns the number as a recipe states it, such as "min_mean: 65".
func (n ImageLimit) String() string { return n.Key + ": " + strconv.FormatFloat(n.Value, 'f', -1, 64) }

// YAML formats the size and the numbers as the "image" section of a recipe, with a comment on each line.
func (l ImageLimits) YAML() string {
	var text strings.Builder
	line := func(setting, comment string) {
		fmt.Fprintf(&text, "%-30s # %s\n", setting, comment)
	}
	line("image:", "a frame outside these limits cannot pass")
	if len(l.Size) > 0 {
		line("  "+sizeLine(l.Size), "px")
	}
	for _, n := range l.Numbers() {
		line("  "+n.String(), n.comment)
	}
	return text.String() + l.Profile.yaml()
}

// Violation checks an image's mean brightness, contrast and sharpness against l. It returns a description of what is
// out of range, or "" if nothing is.
func (l ImageLimits) Violation(f ImageFacts) string {
	c := evaluation{recipe: &Recipe{Image: l}}
	c.checkImageFacts(&f, nil)
	return strings.Join(refusalDetails(c.refusals), "; ")
}
