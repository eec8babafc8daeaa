package colourarea

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/autolimit"
)

var (
	_ autolimit.SetupReader = checker{}
	_ autolimit.Fitter      = checker{}
)

// lightRoom is the room beyond the good parts' brightness, as a fraction of it. The light may change by 20 %.
const lightRoom = 0.25

// needsColour reports whether good parts must show the colour. Otherwise the tool looks for a stain, and the few chosen
// pixels of good parts say nothing about the range that it needs.
func (c checker) needsColour() bool { return c.min != nil && *c.min > 0 }

// AdjustableLimits implements autolimit.Adjustable. The margin is a fraction of the lower limit, because a dot of glue
// may cover only 1 % of its region, and a fixed margin would let a part without any glue pass.
//
// The range of brightness is a limit too, because one image cannot tell a darker variant of a colour from a shadow. That
// range only narrows, so that it never comes to include a background which the proposal has left out.
func (c checker) AdjustableLimits() []autolimit.Limit {
	const widestMargin, marginShare, roomShare = 2, 0.1, 0.1
	coverage := autolimit.Limit{
		Readings:     []string{coverageName},
		Min:          "min",
		Max:          "max",
		Margin:       min(marginShare**cmp.Or(c.min, c.max), widestMargin),
		Share:        roomShare,
		ZeroIsAbsent: c.needsColour(),
		Highest:      100,
		Decimals:     2,
	}
	if !c.needsColour() {
		return []autolimit.Limit{coverage}
	}
	shades := autolimit.Limit{
		Readings:   []string{channelKeys[brightness]},
		Min:        "brightness.0",
		Max:        "brightness.1",
		OnlyRoom:   true,
		Lowest:     c.colours[brightness].from,
		Highest:    c.colours[brightness].to,
		IsConstant: true,
	}
	// The range of brightness must admit the part's shadows, and so it may admit a darker variant too. The median has
	// to allow only for the light, which may change by 20 %.
	const medianRoom = 0.21
	median := autolimit.Limit{
		Readings: []string{medianName},
		Min:      medianName + ".0",
		Max:      medianName + ".1",
		Margin:   2,
		Share:    medianRoom,
		Highest:  math.MaxUint8,
	}
	return []autolimit.Limit{coverage, shades, median, autolimit.OtherConstants}
}

// SetupReadings implements autolimit.SetupReader.
func (c checker) SetupReadings(output any) (all []autolimit.Reading) {
	m, _ := output.(measurement)
	if !(m.coverage > 0) || !m.refusal.IsZero() || !c.needsColour() {
		return nil
	}
	for _, shade := range []float64{m.shades.from, m.shades.to} {
		room := lightRoom*shade + noiseLevels
		all = append(all, autolimit.Reading{Name: channelKeys[brightness], Number: shade, Room: room})
	}
	return append(all, autolimit.Reading{Name: medianName, Number: m.median})
}

// Candidates implements autolimit.Fitter. The first candidate is proposed like the present range, but from the pixels of
// all good images. The others narrow the present range to those pixels, first loosely and then closely.
func (c checker) Candidates(ctx context.Context, examples autolimit.Examples) (all []inspection.Proposal) {
	if !c.needsColour() {
		return nil
	}
	var pooled sample
	var parts [][]hsv
	for _, crop := range examples.Good {
		s := c.sampleOf(crop, 2*strideFor(crop))
		pooled.region = append(pooled.region, s.region...)
		pooled.around = append(pooled.around, s.around...)
		pooled.hasColour = pooled.hasColour || s.hasColour
		if c.colours.share(s.region) > 0 {
			parts = append(parts, s.region)
		}
	}
	if len(parts) == 0 || ctx.Err() != nil {
		return nil
	}
	first := slices.IndexFunc(pooled.region, c.colours.contains)
	centre := c.colours.median(pooled.region, pooled.region[first])
	offered := []colourRange{c.colours}
	for _, r := range []colourRange{
		pooled.rangeAround(centre),
		c.colours.narrowed(parts, centre, 0.02, 1),
		c.colours.narrowed(parts, centre, 0.1, 0.5),
	} {
		for channel, key := range channelKeys {
			if !examples.MayChange(key) || channel == saturation && !pooled.hasColour {
				r[channel] = c.colours[channel]
			}
		}
		if !slices.Contains(offered, r) {
			offered = append(offered, r)
			all = append(all, r.keys())
		}
	}
	return all
}

// narrowed returns the part of r that the pixels of the parts need. It leaves out the fraction `tail` of each part's
// pixels at both ends of each channel, and then adds room. The argument `room` scales that room for hue and saturation.
func (r *colourRange) narrowed(parts [][]hsv, centre hsv, tail, room float64) colourRange {
	const leastRoom = 4 // in degrees of hue, or in percent of saturation
	// The most extreme tenth of the parts does not count, because an image may be mislabelled.
	const extremeParts = 0.1
	out := *r
	for channel, present := range r {
		if channel == hue && present == anyColour[hue] {
			continue
		}
		var lows, highs []float64
		for _, pixels := range parts {
			h := r.offsets(pixels, channel, centre)
			lows = append(lows, float64(h.Quantile(tail))-noOffset)
			highs = append(highs, float64(h.Quantile(1-tail))-noOffset)
		}
		low := vision.Quantile(lows, extremeParts)
		high := vision.Quantile(highs, 1-extremeParts)
		below := room * max(leastRoom, noiseLevels*centre.perLevel(channel))
		above := below
		if channel == brightness {
			below = lightRoom * (centre[brightness] + low)
			above = lightRoom * (centre[brightness] + high)
		}
		// A histogram ends at about noOffset, so a quantile at its end may lie anywhere beyond.
		if low > -noOffset && low-below > centre.offsetOf(channel, present.from) {
			out[channel].from = centre.shifted(channel, low-below)
		}
		if high < noOffset-1 && high+above < centre.offsetOf(channel, present.to) {
			out[channel].to = centre.shifted(channel, high+above)
		}
	}
	out.round()
	return out
}
