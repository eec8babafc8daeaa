package collection

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/locate"
	"github.com/assay-vision/assay/inspection"
)

// The recipe keys of the limits that can be widened.
const (
	minMean      = "image.min_mean"
	maxMean      = "image.max_mean"
	minContrast  = "image.min_contrast"
	minSharpness = "image.min_sharpness"
	areaPx       = "reference.area_px"
	lengthPx     = "reference.length_px"
)

// margins says, as a fraction of the measured value, how far a widened limit lies beyond the most extreme good image.
// Without a margin, the next part of the same lot could be refused again.
var margins = map[string]float64{
	minMean: 0.2, maxMean: 0.1, minContrast: 0.2, minSharpness: 0.3, areaPx: 0.04, lengthPx: 0.02,
}

const (
	// maxSizeRatio limits the upper limit of a widened size to a multiple of its lower limit. Two of the smallest parts
	// are then still too large, even if they overlap by a fifth, and half of the largest part is still too small.
	maxSizeRatio = 1.8
	// These three constants keep a black, white or blank image that was confirmed by mistake from switching a limit off.
	// The sharpness may fall further than the light, because a blur of one pixel can divide it by ten.
	leastLightFactor     = 0.25
	leastSharpnessFactor = 0.02
	highestMean          = 250
)

// interval is the range of values that a limit admits. The open end of a one-sided limit is infinite.
type interval struct{ low, high float64 }

func (i interval) has(value float64) bool { return value >= i.low && value <= i.high }

// numbers returns the limit as a recipe states it.
func (i interval) numbers() []float64 {
	return slices.DeleteFunc([]float64{i.low, i.high}, func(end float64) bool { return math.IsInf(end, 0) })
}

// measurement is one value of an image, with the limit that the recipe has for it.
type measurement struct {
	key   string
	value float64
	limit interval
}

func imageMeasurements(l inspection.ImageLimits, f inspection.ImageFacts) (all []measurement) {
	atLeast := func(key string, value float64, limit *float64) {
		if limit != nil {
			all = append(all, measurement{key, value, interval{*limit, math.Inf(1)}})
		}
	}
	atLeast(minMean, f.Mean, l.MinMean)
	atLeast(minContrast, f.Contrast, l.MinContrast)
	if share := l.SharpnessShare(f); share > 0 {
		atLeast(minSharpness, f.Sharpness/share, l.MinSharpness)
	}
	if l.MaxMean != nil {
		all = append(all, measurement{maxMean, f.Mean, interval{math.Inf(-1), *l.MaxMean}})
	}
	return all
}

func sizeMeasurement(key string, d locate.Dimension) measurement {
	return measurement{key, d.Value, interval{d.Limits[0], d.Limits[1]}}
}

// widen extends the interval towards m's value and its margin, as far as that is safe. The result may therefore still
// exclude the value.
func (m measurement) widen(i interval) interval {
	widest := interval{leastLightFactor * m.limit.low, highestMean}
	steps := 10.0 // A limit is rounded to this many steps per unit.
	switch m.key {
	case minSharpness:
		widest.low = leastSharpnessFactor * m.limit.low
	case areaPx, lengthPx:
		widest = interval{i.high / maxSizeRatio, i.low * maxSizeRatio}
		steps = 1
	}
	if margin := margins[m.key] * m.value; m.value < m.limit.low {
		i.low = min(i.low, max(math.Floor(steps*(m.value-margin)), math.Ceil(steps*widest.low))/steps)
	} else {
		i.high = max(i.high, min(math.Ceil(steps*(m.value+margin)), math.Floor(steps*widest.high))/steps)
	}
	return i
}

// refusedImage is a good image with its measurements that lie outside their limits.
type refusedImage struct {
	id      string
	outside []measurement
}

// excess returns the largest factor by which the image misses a limit.
func (r refusedImage) excess() (factor float64) {
	for _, m := range r.outside {
		factor = max(factor, m.limit.low/m.value, m.value/m.limit.high)
	}
	return factor
}

// widerLimit is a proposed change of one limit, with the IDs of the good images that need the change.
type widerLimit struct {
	from, to interval
	images   []string
}

// proposeLimits returns wider limits by their keys, and the IDs of the images that these do not admit. The limits whose
// keys are in `keep` stay as they are. An image widens its limits only if all of them can admit it, so two touching
// parts, whose area is too large, do not widen the length either.
func proposeLimits(images []refusedImage, keep []string) (limits map[string]widerLimit, stillRefused []string) {
	limits = map[string]widerLimit{}
	// The nearest images come first, so that an outlier cannot use up the range that maxSizeRatio allows.
	slices.SortFunc(images, func(a, b refusedImage) int {
		return cmp.Or(cmp.Compare(a.excess(), b.excess()), cmp.Compare(a.id, b.id))
	})
	for _, im := range images {
		next := maps.Clone(limits)
		admitted := len(im.outside) > 0
		for _, m := range im.outside {
			l, found := next[m.key]
			if !found {
				l = widerLimit{from: m.limit, to: m.limit}
			}
			l.to = m.widen(l.to)
			l.images = append(l.images, im.id)
			next[m.key] = l
			admitted = admitted && l.to.has(m.value) && !slices.Contains(keep, m.key)
		}
		if admitted {
			limits = next
		} else {
			stillRefused = append(stillRefused, im.id)
		}
	}
	return limits, stillRefused
}
