package count

import (
	"math"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection/autolimit"
)

// AdjustableLimits implements autolimit.Adjustable. The expected count is not among them.
func (c checker) AdjustableLimits() []autolimit.Limit {
	area := autolimit.Limit{
		Readings: []string{"smallest_area", "largest_area"},
		Min:      "min_area_px",
		Max:      "max_area_px",
		Share:    areaMargin,
		Lowest:   1,
		Highest:  maxArea,
	}
	if c.radius == 0 && !c.enclosed {
		area.MaxRatio = 2 // See passesTwoAsOne.
	}
	// No margin takes the grey levels further towards the background, because an empty pocket could then be counted.
	grey := autolimit.Limit{
		Readings:   []string{"darkest_grey", "brightest_grey"},
		Min:        "grey.0",
		Max:        "grey.1",
		Margin:     noiseMargin,
		Share:      lightMargin,
		Highest:    c.grey.high,
		IsConstant: true,
	}
	if c.bright {
		grey.Lowest = c.grey.low
		grey.Highest = math.MaxUint8
	}
	all := []autolimit.Limit{area, grey}
	for _, key := range shapeKeys {
		all = append(
			all,
			autolimit.Limit{
				Readings: []string{key},
				Min:      key + ".0",
				Max:      key + ".1",
				Highest:  maxFeature,
				Decimals: 2,
			},
		)
	}
	if c.threshold != 0 || c.maxDeltaE > 0 {
		all = append(all, autolimit.OtherConstants)
	}
	return all
}

// SetupReadings implements autolimit.SetupReader. It returns the extremes of each feature of the shape, and includes
// the objects whose shape the present limits refuse.
func (c checker) SetupReadings(output any) (all []autolimit.Reading) {
	found, _ := output.(census)
	measured := slices.DeleteFunc(slices.Concat(found.objects, found.unknown), func(b blob) bool {
		return b.shape[0] == 0 || b.fault != "" && !strings.HasPrefix(b.fault, otherShape)
	})
	if len(measured) == 0 {
		return nil
	}
	for i, key := range shapeKeys {
		seen := rangeOf(measured, func(b blob) float64 { return b.shape[i] })
		margin := shapeMargins[i] + c.pixelShare(measured[0])
		all = append(all,
			autolimit.Reading{Name: key, Number: seen.low, Room: seen.low * margin / (1 + margin)},
			autolimit.Reading{Name: key, Number: seen.high, Room: seen.high * margin},
		)
	}
	return all
}
