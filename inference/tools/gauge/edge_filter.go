package gauge

import (
	"math"
	"slices"
)

// edgeFilter is the derivative of a Gaussian, scaled so that a sharp step gives its height.
type edgeFilter struct {
	weights          []float64 // weights[k] applies to the difference of the samples k+1 ahead and k+1 behind.
	sum              float64
	padded, contrast []float64 // These are buffers.
}

func newEdgeFilter(sigma float64) *edgeFilter {
	f := &edgeFilter{}
	for k := 1; k < int(3*sigma)+2; k++ {
		weight := float64(k) * math.Exp(-float64(k*k)/(2*sigma*sigma))
		f.weights = append(f.weights, weight)
		f.sum += weight
	}
	return f
}

// contrastOf returns the filtered profile, which is valid until the next call. The first and the last grey level are
// repeated beyond the profile's ends.
//
// Most of a long caliper sees a plain area. For speed, a stretch whose grey levels differ by less than `plain` gets the
// contrast 0. Its true contrast, and that of the samples next to it, is less than `plain`.
func (f *edgeFilter) contrastOf(grey []float64, plain float64) []float64 {
	const stretch = 32
	border := len(f.weights) + 1
	f.padded = f.padded[:0]
	for range border {
		f.padded = append(f.padded, grey[0])
	}
	f.padded = append(f.padded, grey...)
	for range border {
		f.padded = append(f.padded, grey[len(grey)-1])
	}
	f.contrast = slices.Grow(f.contrast[:0], len(grey))[:len(grey)]
	clear(f.contrast)
	for from := 0; from < len(grey); from += stretch {
		out := f.contrast[from:min(from+stretch, len(grey))]
		around := f.padded[from:][:len(out)+2*border]
		if differByLess(around, plain) {
			continue
		}
		for k, weight := range f.weights {
			ahead := around[border+k+1:][:len(out)]
			behind := around[border-k-1:][:len(out)]
			for i := range out {
				out[i] += weight * (ahead[i] - behind[i])
			}
		}
		for i := range out {
			out[i] /= f.sum
		}
	}
	return f.contrast
}

// differByLess reports whether all levels lie within half of the limit from the first one, which is quicker to find out
// than their range.
func differByLess(levels []float64, limit float64) bool {
	low, high := levels[0]-limit/2, levels[0]+limit/2
	for _, level := range levels {
		if level <= low || level >= high {
			return false
		}
	}
	return true
}

// prominence is the fraction of a peak to which the contrast must fall on both sides, before it rises above the peak or
// the scan ends. So noise does not split a blurred edge, and an edge that is cut off does not count.
const prominence = 0.75

// peaksOf returns the extremes of a profile's contrast that reach `least`. A parabola through three samples gives the
// subpixel position.
func (f *edgeFilter) peaksOf(grey []float64, least float64) (peaks []peak) {
	contrast := f.contrastOf(grey, prominence*least) // A lower contrast ends every peak, whatever its value.
	fallsOff := func(top, stride int) bool {
		for i := top + stride; i >= 0 && i < len(contrast); i += stride {
			if share := contrast[i] / contrast[top]; share > 1 || share == 1 && stride < 0 {
				return false
			} else if share < prominence {
				return true
			}
		}
		return false
	}
	for i := margin; i < len(contrast)-margin; i++ {
		if top := contrast[i]; math.Abs(top) >= least && fallsOff(i, 1) && fallsOff(i, -1) {
			before := contrast[i-1]
			after := contrast[i+1]
			peaks = append(peaks, peak{float64(i) + (before-after)/(2*(before-2*top+after)), math.Abs(top), top > 0})
		}
	}
	return peaks
}
