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
	// The margin for the light must not widen the grey levels towards the background, because an empty pocket could
	// then be counted. The readings already include the margin for noise.
	grey := autolimit.Limit{
		Readings:   []string{"grey"},
		Min:        "grey.0",
		Max:        "grey.1",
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

// SetupReadings implements autolimit.SetupReader. It returns the extremes of the grey levels and of the shape. The
// latter include the objects whose shape the present limits refuse.
func (c checker) SetupReadings(output any) (all []autolimit.Reading) {
	found, _ := output.(census)
	if len(found.objects) > 0 {
		darkest := rangeOf(found.objects, func(b blob) float64 { return float64(b.lower) }).low
		brightest := rangeOf(found.objects, func(b blob) float64 { return float64(b.upper) }).high
		all = append(all,
			autolimit.Reading{Name: "grey", Number: max(darkest-noiseMargin, 0)},
			autolimit.Reading{Name: "grey", Number: min(brightest+noiseMargin, math.MaxUint8)},
		)
	}
	measured := slices.DeleteFunc(slices.Concat(found.objects, found.unknown), func(b blob) bool {
		return b.shape[0] == 0 || b.fault != "" && !strings.HasPrefix(b.fault, otherShape)
	})
	if len(measured) == 0 {
		return all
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
