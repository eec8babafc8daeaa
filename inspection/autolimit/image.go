package autolimit

import (
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// imageCheck is the name of the Check that stands for a recipe's image limits. No tool can have this name.
const imageCheck = ""

// These are the readings of a whole image.
const (
	imageMean      = "min_mean.image_mean"
	imageContrast  = "image_contrast"
	imageSharpness = "image_sharpness"
)

// meanLimit only finds outliers, because the image limits come from inspection.LimitsFor. A good image that is 30 %
// darker or brighter than the others is an outlier, so that it does not admit half the light unnoticed.
var meanLimit = Limit{Readings: []string{imageMean}, OutlierShare: 0.15}

// ImageReadings returns the readings from which image limits are proposed. It returns nil if the image was not measured.
func ImageReadings(f *inspection.ImageFacts) []Reading {
	if f == nil || f.Width == 0 {
		return nil
	}
	return []Reading{
		{Name: imageMean, Number: f.Mean},
		{Name: imageContrast, Number: f.Contrast},
		{Name: imageSharpness, Number: f.Sharpness},
	}
}

// ImageCheck returns the Check for the image limits of a recipe. Like a tool's limits, only those change that are marked
// as proposed, so a taught product keeps its own. The argument `marked` has their keys.
func ImageCheck(needs inspection.ImageNeeds, marked []string) Check {
	return Check{Name: imageCheck, needs: needs, markedImageKeys: marked}
}

// imageOutliers returns the good images whose brightness is unlike that of the others. The brightness of loose parts
// depends on their number, so such a product has no outliers.
func (c Check) imageOutliers(parts []Part, counts []bool) []Outlier {
	if len(c.markedImageKeys) == 0 || c.needs.IsLoose {
		return nil
	}
	return meanLimit.outliers(meanLimit.spans(imageCheck, parts, counts))
}

func (c Check) proposeImageLimits(parts []Part, counts []bool) (p ToolProposal) {
	var good []inspection.ImageFacts
	var from []int
	for _, s := range meanLimit.spans(imageCheck, parts, counts) {
		numbers := map[string]float64{}
		for _, r := range parts[s.part].Readings {
			if r.Tool == imageCheck {
				numbers[r.Name] = r.Number
			}
		}
		good = append(good, inspection.ImageFacts{
			Mean:      numbers[imageMean],
			Contrast:  numbers[imageContrast],
			Sharpness: numbers[imageSharpness],
		})
		from = append(from, s.part)
	}
	if len(good) < MinParts {
		return ToolProposal{TooFew: len(c.markedImageKeys) > 0}
	}
	for _, limit := range inspection.LimitsFor(good, c.needs).Numbers() {
		if slices.Contains(c.markedImageKeys, limit.Key) {
			p.Changes = append(p.Changes, Change{limit.Key, limit.Value})
			p.Parts = from
		}
	}
	return p
}
