package autolimit

import (
	"cmp"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

// imageCheck is the name of the Check that stands for a recipe's image limits. No tool can have this name.
const imageCheck = ""

// These are the two readings of an image. Both are its mean brightness, but they have different room.
const (
	meanAboveMin = "min_mean.image_mean"
	meanBelowMax = "max_mean.image_mean"
)

// imageLimits limits only the mean brightness. Limits of contrast and sharpness would refuse an empty belt, whereas an
// absent part should be a fault of the part. See ADR 0176.
//
// A good image that is 30 % darker than the others is an outlier, so that it does not admit half the light unnoticed.
var imageLimits = []Limit{
	{Readings: []string{meanAboveMin}, Min: "min_mean", OnlyRoom: true, OutlierShare: 0.15, Highest: 255, Decimals: 1},
	{Readings: []string{meanBelowMax}, Max: "max_mean", OnlyRoom: true, Highest: 255},
}

// ImageReadings returns the readings from which image limits are proposed. It returns nil if the image was not measured.
func ImageReadings(f *inspection.ImageFacts) []Reading {
	if f == nil || f.Width == 0 {
		return nil
	}
	// The lower limit lies midway between 20 % less light, which must pass, and half the light, which must not.
	const lessLight, moreLight = 0.35, 0.5
	// Without its dark part, a backlit image is as bright as its background. If the part covers up to 69 % of the image,
	// that background lies at most this many standard deviations above the mean.
	const toBackground = 1.5
	return []Reading{
		{Name: meanAboveMin, Number: f.Mean, Room: lessLight * f.Mean},
		{Name: meanBelowMax, Number: f.Mean, Room: max(moreLight*f.Mean, toBackground*f.Contrast, 1)},
	}
}

// FirstImageLimits returns the image limits for a product of which only one image is known, by their recipe keys.
func FirstImageLimits(f *inspection.ImageFacts) map[string]float64 {
	limits := map[string]float64{}
	for _, l := range imageLimits {
		spans := l.spans(imageCheck, []Part{{Readings: ImageReadings(f)}}, []bool{true})
		if len(spans) == 0 {
			return nil
		}
		for _, change := range l.changes(spans, []string{cmp.Or(l.Min, l.Max)}, nil) {
			limits[change.Key] = change.To
		}
	}
	return limits
}

// ImageCheck returns the Check for the image limits of a valid recipe. Like a tool's limits, these change only while they
// are marked as proposed, so a taught product keeps its own.
func ImageCheck(text []byte) Check {
	var file struct {
		Image map[string]any `yaml:"image"`
	}
	_ = yaml.Unmarshal(text, &file) // Without the section, no limit is marked.
	proposed, _ := file.Image["proposed"].(map[string]any)
	return Check{Name: imageCheck, Settings: file.Image, Proposed: proposed}
}
