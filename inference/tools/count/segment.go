package count

import (
	"image"
	"iter"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// edgeWidth is the width, in pixels, of the blurred band inside an object's outline. Pixels in this band mix the grey
// levels of object and background.
const edgeWidth = 2

// minEdgeSlope is the smallest gradient, in grey levels per pixel, that counts as a blurred edge. Anything less counts
// as flat.
const minEdgeSlope = 3

// markRadius limits the size of markings, such as a screw's slot, that are treated as part of an object despite their
// different grey level. For the smallest object's radius r, a marking may be up to 2*markRadius*r wide.
const markRadius = 0.3

// clippedFrom is the grey level from which a pixel is considered overexposed, allowing for JPEG rounding.
const clippedFrom = 254

// scene is a region of an image, divided into foreground and background.
type scene struct {
	smooth []uint8 // the grey levels, smoothed over 3 x 3 px to reduce noise
	// foreground contains the pixels that pass the threshold: dark pixels for dark objects, bright pixels for bright
	// objects.
	foreground vision.Bitmap
	interior   vision.Bitmap // interior is the foreground without the blurred band along its outline.
	// material is the subset of the foreground whose grey level matches the objects being counted, plus its blurred
	// edges.
	material vision.Bitmap
	tones    palette // tones is checker.tones in the light of this image.
}

// segment finds the pixels that belong to objects, in two steps. Thresholding first gives outlines that hardly depend
// on the lighting. Areas that are too bright or too dark for an object are then removed, such as the empty space beside
// a broken tablet in a blister pack.
func (c checker) segment(grey *image.Gray, region inspection.Region) scene {
	area := region.Rect()
	m := vision.NewBitmap(area.Dx(), area.Dy())
	pixels := func(visit func(at int, v uint8)) {
		for span := range (inspection.Area{Polygon: region.Polygon}).Spans(area) {
			from := span.Min.Sub(area.Min)
			for i, v := range grey.Pix[grey.PixOffset(from.X, from.Y):][:span.Dx()] {
				visit(from.Y*m.W+from.X+i, v)
			}
		}
	}
	s := scene{smooth: boxFilter(grey)}
	var all vision.Histogram
	if c.threshold == 0 {
		pixels(func(_ int, v uint8) { all[v]++ })
	}
	if c.tones != nil {
		s.tones = c.tones.inLightOf(&all)
		var isObject [len(all)]bool
		for v := range isObject {
			i, _ := s.tones.nearest(v)
			isObject[v] = s.tones[i].isObject()
		}
		pixels(func(at int, _ uint8) { m.Set[at] = isObject[s.smooth[at]] })
		m = c.tones.withoutTransitions(m, max(edgeWidth, crackRadius*c.smallestRadius()))
	} else if threshold, hasContrast := c.thresholdFor(&all); hasContrast {
		pixels(func(at int, v uint8) { m.Set[at] = (v > threshold) == c.bright })
	}
	if c.enclosed {
		material := vision.NewBitmap(m.W, m.H)
		pixels(func(at int, _ uint8) { material.Set[at] = !m.Set[at] })
		m = material.FillUp().Difference(material)
	}
	s.foreground = m
	s.material = m
	s.interior = m.Erode(edgeWidth)
	if c.grey != anyGrey {
		s.material = c.materialOf(s)
	}
	return s
}

// materialOf returns the foreground pixels that look like the objects being counted. It removes wide patches whose grey
// level is outside c.grey. Narrow ones are kept, because they may be texture, blurred edges or markings.
func (c checker) materialOf(s scene) vision.Bitmap {
	matching := vision.BitmapOf(s.foreground.W, s.foreground.H, func(at int) bool {
		return s.foreground.Set[at] && c.grey.contains(s.smooth[at])
	})
	// Fill narrow markings, such as a screw's slot, with a morphological closing. Erode first, so that specks of noise
	// are not joined together.
	mark := markRadius * c.smallestRadius()
	withMarks := matching.Erode(edgeWidth).Dilate(edgeWidth + mark).Erode(mark).Union(matching)
	other := s.foreground.Difference(withMarks.Dilate(edgeWidth)).Difference(c.withSlopes(s, matching))
	near := s.foreground.Difference(other)
	return near.Difference(s.interior.Difference(near).Dilate(edgeWidth))
}

// withSlopes returns the mask m, extended to include the objects' blurred edges. It adds neighbouring pixels as long as
// they keep fading towards the background, so it does not spread into a flat grey area such as the bottom of a blister
// pocket.
func (c checker) withSlopes(s scene, m vision.Bitmap) vision.Bitmap {
	grown := m.Clone()
	var follow func(at int)
	follow = func(at int) {
		for _, next := range m.Neighbours(at) {
			slope := int(s.smooth[next]) - int(s.smooth[at])
			if c.bright {
				slope = -slope
			}
			if slope >= minEdgeSlope && s.foreground.HasIndex(next) && !grown.HasIndex(next) {
				grown.Set[next] = true
				follow(next)
			}
		}
	}
	for at, isSet := range m.Set {
		if isSet {
			follow(at)
		}
	}
	return grown
}

// thresholdFor returns the grey level that separates objects from background. Unless the recipe fixes that level,
// Otsu's method chooses it.
//
// In a nearly empty tray, Otsu's threshold is so close to the background that empty pockets would count as objects. So
// the threshold must reach at least c.grey, the objects' expected range, or halfway from background to objects if that
// is nearer.
func (c checker) thresholdFor(h *vision.Histogram) (threshold uint8, hasContrast bool) {
	if c.threshold != 0 {
		return c.threshold, true
	}
	threshold, darkMean, brightMean := h.Otsu()
	hasContrast = brightMean-darkMean >= minContrast
	objects := meanWithin(h, c.grey)
	if c.bright {
		return max(threshold, uint8(min((darkMean+objects)/2, c.grey.low))), hasContrast
	}
	// The objects are darker than the background. If the background is already clipped to white, more light brightens
	// only the objects, and pale ones could cross the threshold. Raise it to cover their whole grey range.
	if isClipped := h.Quantile(0.75) >= clippedFrom; isClipped && c.grey != anyGrey {
		threshold = max(threshold, uint8(c.grey.high))
	}
	return min(threshold, uint8(max((brightMean+objects)/2, c.grey.high))), hasContrast
}

// boxFilter blurs an image by averaging 3 x 3 pixels, and returns the result in row-major order. At the borders, the
// outermost pixels are repeated.
func boxFilter(grey *image.Gray) []uint8 {
	size := grey.Rect.Size()
	means := make([]uint8, 0, size.X*size.Y)
	sums := make([]uint16, size.X)
	for y := range size.Y {
		clear(sums)
		for _, row := range [...]int{max(y-1, 0), y, min(y+1, size.Y-1)} {
			for x, v := range grey.Pix[row*grey.Stride:][:size.X] {
				sums[x] += uint16(v)
			}
		}
		for x := range sums {
			means = append(means, uint8((sums[max(x-1, 0)]+sums[x]+sums[min(x+1, size.X-1)]+4)/9))
		}
	}
	return means
}

// measure returns a blob's area and grey levels, using only the pixels that are set in the mask `material`. The grey
// levels exclude the blob's blurred edge, unless the blob is so thin that nothing else remains.
func (s scene) measure(pixels []int, material vision.Bitmap) (b blob) {
	var all, inner vision.Histogram
	for _, at := range pixels {
		if !material.Set[at] {
			continue
		}
		b.netArea++
		all[s.smooth[at]]++
		if s.interior.Set[at] {
			inner[s.smooth[at]]++
		}
	}
	if inner == (vision.Histogram{}) {
		inner = all
	}
	b.area = b.netArea
	b.lower = inner.Quantile(0.25)
	b.median = inner.Quantile(0.5)
	b.upper = inner.Quantile(0.75)
	b.toneShares = s.tones.shares(&inner)
	return b
}

// foreignBlobs yields the foreground blobs that are too light or too dark to be one of the objects. It skips blobs that
// touch an object and are thinner than one, going by radius, because those are probably shadows or tray pockets.
func (s scene) foreignBlobs(objects [][]int, radius float64) iter.Seq[[]int] {
	inObject := vision.NewBitmap(s.material.W, s.material.H)
	for _, pixels := range objects {
		inObject.Fill(pixels)
	}
	rest := s.foreground.Difference(s.material).Difference(inObject)
	thick := rest.Erode(coreRadius * radius)
	touchesObject := func(at int) bool {
		beside := rest.Neighbours(at)
		return slices.ContainsFunc(beside[:], inObject.HasIndex)
	}
	return func(yield func([]int) bool) {
		for pixels := range rest.Blobs() {
			isForeign := slices.ContainsFunc(pixels, thick.HasIndex) || !slices.ContainsFunc(pixels, touchesObject)
			if isForeign && !yield(pixels) {
				return
			}
		}
	}
}

// meanWithin returns the mean grey level of the pixels that fall within the given range. If there are none, it returns
// the middle of the range.
func meanWithin(h *vision.Histogram, grey levels) float64 {
	var all, sum float64
	for v, n := range h {
		if grey.contains(uint8(v)) {
			all += n
			sum += n * float64(v)
		}
	}
	if all == 0 {
		return (grey.low + grey.high) / 2
	}
	return sum / all
}
