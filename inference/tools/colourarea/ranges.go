package colourarea

import (
	"image"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/assay-vision/assay/inference/tools/internal/blank"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// noiseLevels is how far noise and compression may move one colour channel against another, in grey levels.
const noiseLevels = 5

// sample contains pixels of a good part's region, and of the region's surroundings.
type sample struct {
	region    []hsv
	weights   []float64 // Each pixel's weight falls from 1 in the middle of the region to 0 at its border.
	around    []hsv     // around stands for what the region would show if the part were absent.
	hasColour bool      // hasColour is false if the whole frame is grey.
}

// sampleOf takes each stride-th row and column of the region, and a similar number of pixels from its surroundings.
func (c checker) sampleOf(crop inspection.Crop, stride int) sample {
	s := sample{hasColour: !blank.LacksColour(crop)}
	frame, pose := crop.Frame()
	box := pose.BoxToFrame(crop.Region().Box())
	// offCentre is 0 in the middle of the box, and 1 at its border.
	offCentre := func(x, y int) float64 {
		return 2 * max(math.Abs((float64(x)+0.5-box.X1)/box.W()-0.5), math.Abs((float64(y)+0.5-box.Y1)/box.H()-0.5))
	}
	for at, colour := range c.pixels(crop, stride) {
		s.region = append(s.region, colour)
		s.weights = append(s.weights, math.Pow(1-offCentre(at.X, at.Y), 2))
	}
	// A small region may lie wholly within a large surface, such as the juice in a bottle, so the surroundings reach
	// far. They include the rim of the box, because the box may be the whole frame.
	const rim = 0.9
	reach := max(box.W()/2, box.H()/2, float64(min(frame.Width, frame.Height))/4)
	wide := image.Rect(int(box.X1), int(box.Y1), int(box.X2), int(box.Y2)).
		Inset(-int(reach)).Intersect(image.Rect(0, 0, frame.Width, frame.Height))
	step := max(stride, 1+int(math.Sqrt(float64(wide.Dx()*wide.Dy()))/100))
	for y := wide.Min.Y; y < wide.Max.Y; y += step {
		for x := wide.Min.X; x < wide.Max.X; x += step {
			if offCentre(x, y) > rim {
				s.around = append(s.around, hsvOf(frame.RGB(x, y)))
			}
		}
	}
	return s
}

func (c hsv) chroma() float64 { return c[saturation] / 100 * c[brightness] }

// perLevel returns how far one grey level of noise moves a channel. The hue of a dull colour and the saturation of a
// dark colour move far.
func (c hsv) perLevel(channel int) float64 {
	return hsv{60 / max(c.chroma(), 1), 100 / max(c[brightness], 1), 1}[channel]
}

// hasHue reports whether a colour is far enough from grey and black for its hue to be reliable.
func (c hsv) hasHue() bool { return c[saturation] >= 15 && c.chroma() >= 2*noiseLevels }

// share returns the fraction of the pixels that lie within r.
func (r *colourRange) share(pixels []hsv) float64 {
	var chosen float64
	for _, c := range pixels {
		if r.contains(c) {
			chosen++
		}
	}
	return chosen / float64(max(len(pixels), 1))
}

// round moves the ends of r outwards to whole numbers, within the scale of each channel.
func (r *colourRange) round() {
	for channel, i := range r {
		r[channel] = interval{max(math.Floor(i.from), 0), min(math.Ceil(i.to), anyColour[channel].to)}
	}
	if r[hue] != anyColour[hue] { // Grey pixels have no hue.
		r[saturation].from = max(r[saturation].from, 1)
	}
}

// keys returns the recipe's keys for r. A channel that r does not restrict loses its key.
func (r *colourRange) keys() inspection.Proposal {
	p := inspection.Proposal{}
	for channel, key := range channelKeys {
		p[key] = nil
		if i := r[channel]; i != anyColour[channel] {
			p[key] = []float64{i.from, i.to}
		}
	}
	return p
}

// shifted returns a channel of the colour plus an offset. A hue wraps around.
func (c hsv) shifted(channel int, offset float64) float64 {
	if channel == hue {
		return math.Mod(c[hue]+offset+360, 360)
	}
	return c[channel] + offset
}

// offsetOf is the inverse of shifted.
func (c hsv) offsetOf(channel int, value float64) float64 {
	if channel == hue {
		return math.Remainder(value-c[hue], 360)
	}
	return value - c[channel]
}

// dominant returns the colour that covers the most pixels. A colour counts more if it is vivid, lies in the middle, or
// is rare in the surroundings, because it is then less likely to be the background's.
func (s sample) dominant() (best hsv) {
	const seeds, greyWeight = 101, 20
	s.region = thinned(s.region)
	s.weights = thinned(s.weights)
	s.around = thinned(s.around)
	most := -1.0
	for i := range seeds {
		seed := s.region[i*len(s.region)/seeds]
		r := s.distinct(seed)
		weight := 0.0
		for k, c := range s.region {
			if r.contains(c) {
				weight += s.weights[k]
			}
		}
		weight *= (greyWeight + seed.chroma()*seed[saturation]/100) * (1.01 - r.share(s.around))
		if weight > most {
			most = weight
			best = r.median(s.region, seed) // The most vivid seed of a grey surface is only its noisiest pixel.
		}
	}
	return best
}

// thinned returns up to 2,000 evenly spaced elements.
func thinned[T any](all []T) []T {
	few := make([]T, min(len(all), 2000))
	for i := range few {
		few[i] = all[i*len(all)/len(few)]
	}
	return few
}

// tolerant returns the range that a surface of the given colour can have in light and shade. Without a hue, only its
// brightness tells a grey from another grey, so it gets less room for shading.
func (s sample) tolerant(c hsv, withHue bool) colourRange {
	const hueDeg, greyNoise, darkestWithSaturation = 16, 12, 70
	r := anyColour
	if withHue {
		room := max(hueDeg, noiseLevels*c.perLevel(hue))
		r[hue] = interval{c.shifted(hue, -room), c.shifted(hue, room)}
		palest := min(0.65*c[saturation], c[saturation]-noiseLevels*c.perLevel(saturation))
		r[saturation] = interval{max(palest, c[saturation]/2), 1.5*c[saturation] + 10}
		r[brightness] = interval{0.35 * c[brightness], 2.5 * c[brightness]}
		return r
	}
	r[brightness] = interval{0.65*c[brightness] - greyNoise, 1.4*c[brightness] + greyNoise}
	if c[brightness] < darkestWithSaturation {
		r[brightness].from = 0
	} else if s.hasColour {
		r[saturation].to = c[saturation] + 15
	}
	return r
}

// noOffset is the index of the offset 0 in a histogram of offsets.
const noOffset = 128

// offsets returns a histogram of how far one channel of the pixels within r lies from that of the centre. Each bin is a
// fraction of all the pixels.
func (r *colourRange) offsets(pixels []hsv, channel int, centre hsv) (h vision.Histogram) {
	for _, c := range pixels {
		if r.contains(c) {
			bin := math.Round(centre.offsetOf(channel, c[channel])) + noOffset
			h[int(min(max(bin, 0), math.MaxUint8))] += 1 / float64(len(pixels))
		}
	}
	return h
}

// median returns the median colour of the pixels within r. It returns `near`, which must lie within r, if there is none.
func (r *colourRange) median(pixels []hsv, near hsv) hsv {
	median := near
	if r.share(pixels) == 0 {
		return near
	}
	for channel := range near {
		h := r.offsets(pixels, channel, near)
		median[channel] = near.shifted(channel, float64(h.Quantile(0.5))-noOffset)
	}
	return median
}

// rangeAround returns the range for the surface that has the seed's colour. It first moves the seed to the median of
// that surface, so that the exact place of a click matters little.
func (s sample) rangeAround(seed hsv) colourRange {
	first := s.distinct(seed)
	r := s.distinct(first.median(s.region, seed))
	if !r.contains(seed) {
		r = first
	}
	r.round()
	return r
}

// much is the share of the pixels that justifies a range which tolerates less change of the light.
const much = 0.25

// distinct returns a range around c that leaves out the other surfaces. It relies on a faint hue only if the range would
// otherwise include much of the surroundings.
func (s sample) distinct(c hsv) colourRange {
	r := s.separated(c, c.hasHue())
	if around := r.share(s.around); around > much && !c.hasHue() && c.chroma() >= noiseLevels {
		if tinted := s.separated(c, true); tinted.share(s.around) < around/2 {
			return tinted
		}
	}
	return r
}

// separated narrows the tolerant range where it reaches towards a second surface, such as the cardboard under pale glue.
// The brightness comes last, because a change of the light moves it and leaves the other channels alone.
func (s sample) separated(c hsv, withHue bool) colourRange {
	const secondSurface = 0.05 // This is its least share of the region or of the surroundings.
	wide := s.tolerant(c, withHue)
	r := wide
	for channel := range r {
		if channel == hue && !withHue {
			continue
		}
		others := r
		others[channel] = anyColour[channel]
		inside := others.offsets(s.region, channel, c)
		around := others.offsets(s.around, channel, c)
		both := inside
		floats.Add(both[:], around[:])
		density := smoothed(&both, max(2, c.perLevel(channel)))
		for side, end := range map[int]*float64{-1: &r[channel].from, 1: &r[channel].to} {
			distance, exists := valleyOf(outwards(density, side))
			beyond := func(h vision.Histogram) float64 { return floats.Sum(outwards(&h, side)[distance:]) }
			var matters bool
			switch {
			case channel != brightness:
				matters = max(beyond(inside), beyond(around)) > secondSurface
			case withHue: // Within the region, two brightnesses of one hue are light and shade.
				matters = beyond(around) > much
			default:
				matters = beyond(around) > secondSurface || beyond(inside) > much
			}
			reach := math.Abs(c.offsetOf(channel, *end))
			if exists && matters && float64(distance) < reach {
				*end = c.shifted(channel, float64(side*distance))
			}
		}
	}
	for _, leftOut := range []interval{
		{wide[brightness].from, r[brightness].from},
		{r[brightness].to, wide[brightness].to},
	} {
		other := r
		other[brightness] = leftOut
		if leftOut.from < leftOut.to && other.share(s.around) > secondSurface {
			r[saturation] = s.saturationBetween(r, other, c)
		}
	}
	return r
}

// saturationBetween returns the saturations of `own` that leave out most of another surface in the surroundings. So far
// only its brightness keeps that surface out, so a change of the light would let it in. The two saturations may overlap
// too much for a valley, as those of a black cap and a dark green belt do.
func (s sample) saturationBetween(own, other colourRange, c hsv) interval {
	const tail = 0.1
	middleOf := func(r colourRange, pixels []hsv) interval {
		h := r.offsets(pixels, saturation, c)
		at := func(share float64) float64 { return c.shifted(saturation, float64(h.Quantile(share))-noOffset) }
		return interval{at(tail), at(1 - tail)}
	}
	part := middleOf(own, s.region)
	ground := middleOf(other, s.around)
	kept := own[saturation]
	if part.to < ground.from {
		kept.to = (part.to + ground.from) / 2
	} else if ground.to < part.from {
		kept.from = (ground.to + part.from) / 2
	}
	return kept
}

// smoothed returns the histogram after a Gaussian filter. The filter closes the gaps between the few hues and saturations
// that a dull colour can have in 8 bits.
func smoothed(h *vision.Histogram, sigma float64) *vision.Histogram {
	var out vision.Histogram
	for from, n := range h {
		if n == 0 {
			continue
		}
		for to := max(from-int(3*sigma), 0); to <= min(from+int(3*sigma), math.MaxUint8); to++ {
			out[to] += n * math.Exp(-math.Pow(float64(to-from)/sigma, 2)/2)
		}
	}
	return &out
}

// outwards returns the bins from the offset 0 downwards if side is -1, and upwards if it is 1.
func outwards(h *vision.Histogram, side int) []float64 {
	if side > 0 {
		return h[noOffset:]
	}
	bins := slices.Clone(h[:noOffset+1])
	slices.Reverse(bins)
	return bins
}

// valleyOf returns the index that lies midway between the first peak of a density and what follows it, if a deep valley
// separates the two.
func valleyOf(density []float64) (index int, exists bool) {
	const depth, nearSide = 0.4, 0.25
	for start := 1; start < len(density); start++ {
		if density[start] >= depth*min(slices.Max(density[:start]), slices.Max(density[start:])) {
			continue
		}
		var rest vision.Histogram
		copy(rest[:], density[start:])
		return start + int(rest.Quantile(nearSide))/2, true
	}
	return 0, false
}
