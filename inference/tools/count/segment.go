package count

import (
	"image"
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

// picture is a crop, with everything about it that does not depend on the tool's settings. A proposal tries many
// settings on one picture.
type picture struct {
	*inspection.SavedCrop
	size       image.Point
	domain     vision.Region     // domain contains the pixels whose centres lie in the region's polygon.
	histogram  *vision.Histogram // histogram counts the grey levels of the domain.
	smooth     *image.Gray       // smooth is the crop, smoothed over 3 x 3 px to reduce noise.
	selections map[selection]vision.Region
}

type selection struct {
	of       *image.Gray
	accepted [256]bool
}

// selected returns the pixels of the domain whose grey level in im is accepted. It remembers the result, because most
// settings of a proposal lead to the same threshold.
func (p *picture) selected(im *image.Gray, accepts func(grey uint8) bool) vision.Region {
	key := selection{of: im}
	for v := range key.accepted {
		key.accepted[v] = accepts(uint8(v))
	}
	if _, known := p.selections[key]; !known {
		p.selections[key] = p.domain.Select(im, accepts)
	}
	return p.selections[key]
}

func pictureOf(crop *inspection.SavedCrop) *picture {
	area := crop.Of.Rect()
	p := &picture{SavedCrop: crop, size: area.Size(), smooth: boxFilter(crop.Luma)}
	p.selections = map[selection]vision.Region{}
	for span := range (inspection.Area{Polygon: crop.Of.Polygon}).Spans(area) {
		p.domain = append(p.domain, vision.Run{Y: span.Min.Y, X1: span.Min.X, X2: span.Max.X})
	}
	p.domain = vision.Union(relativeTo(area.Min, p.domain))
	p.histogram = p.domain.Histogram(crop.Luma)
	return p
}

// scene is a region of an image, divided into foreground and background.
type scene struct {
	*picture
	// foreground contains the pixels that pass the threshold: dark pixels for dark objects, bright pixels for bright
	// objects.
	foreground vision.Region
	interior   vision.Region // interior is the foreground without the blurred band along its outline.
	// material is the subset of the foreground whose grey level matches the objects being counted, plus its blurred
	// edges.
	material vision.Region
	tones    palette // tones is checker.tones in the light of this image.
}

// segment finds the pixels that belong to objects, in two steps. Thresholding first gives outlines that hardly depend
// on the lighting. Areas that are too bright or too dark for an object are then removed, such as the empty space beside
// a broken tablet in a blister pack.
func (c checker) segment(p *picture) scene {
	s := scene{picture: p}
	var m vision.Region
	if c.tones != nil {
		s.tones = c.tones.inLightOf(p.histogram)
		m = p.selected(p.smooth, func(v uint8) bool {
			i, _ := s.tones.nearest(int(v))
			return s.tones[i].isObject()
		})
		m = c.tones.withoutTransitions(m, max(edgeWidth, crackRadius*c.smallestRadius()), p.size)
	} else if threshold, hasContrast := c.thresholdFor(p.histogram); hasContrast {
		m = p.selected(p.Luma, func(v uint8) bool { return (v > threshold) == c.bright })
	}
	if c.enclosed {
		material := p.domain.Difference(m)
		m = material.FillUp().Difference(material)
	}
	s.foreground = m
	s.material = m
	s.interior = m.Erode(edgeWidth, p.size)
	if c.grey != anyGrey {
		s.material = c.materialOf(s)
	}
	return s
}

// materialOf returns the foreground pixels that look like the objects being counted. It removes wide patches whose grey
// level is outside c.grey. Narrow ones are kept, because they may be texture, blurred edges or markings.
func (c checker) materialOf(s scene) vision.Region {
	matching := s.foreground.Select(s.smooth, c.grey.contains)
	// Fill narrow markings, such as a screw's slot, with a morphological closing. Erode first, so that specks of noise
	// are not joined together.
	mark := markRadius * c.smallestRadius()
	other := s.foreground.Difference(matching.Dilate(edgeWidth, s.size))
	if len(other) > 0 {
		withMarks := matching.Erode(edgeWidth, s.size).Dilate(edgeWidth+mark, s.size).Erode(mark, s.size)
		other = other.Difference(withMarks.Dilate(edgeWidth, s.size)).Intersection(c.beyondSlopes(s, matching))
	}
	return s.foreground.Difference(other).Difference(other.Intersection(s.interior).Dilate(edgeWidth, s.size))
}

// beyondSlopes returns the foreground without the mask m and its blurred edges. An edge reaches as far as the pixels
// keep fading towards the background, so it does not spread into a flat grey area such as the bottom of a blister
// pocket.
func (c checker) beyondSlopes(s scene, m vision.Region) vision.Region {
	rest := s.foreground.Difference(m)
	unreached := image.NewGray(s.smooth.Rect)
	vision.Paint(unreached.Pix, s.size.X, rest, 1)
	var follow func(p image.Point)
	follow = func(p image.Point) {
		for _, step := range &neighbours {
			next := p.Add(step)
			if unreached.GrayAt(next.X, next.Y).Y == 0 {
				continue
			}
			slope := int(s.smooth.GrayAt(next.X, next.Y).Y) - int(s.smooth.GrayAt(p.X, p.Y).Y)
			if c.bright {
				slope = -slope
			}
			if slope >= minEdgeSlope {
				unreached.Pix[unreached.PixOffset(next.X, next.Y)] = 0
				follow(next)
			}
		}
	}
	for _, r := range m.Intersection(rest.Dilate(1, s.size)) {
		for x := r.X1; x < r.X2; x++ {
			follow(image.Pt(x, r.Y))
		}
	}
	return rest.Select(unreached, func(v uint8) bool { return v > 0 })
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

// boxFilter blurs an image by averaging 3 x 3 pixels. At the borders, the outermost pixels are repeated.
func boxFilter(grey *image.Gray) *image.Gray {
	return boxFilterInto(image.NewGray(image.Rectangle{Max: grey.Rect.Size()}), grey)
}

// boxFilterInto is like boxFilter, but fills and returns `means`, which has the image's size and no padding.
func boxFilterInto(means, grey *image.Gray) *image.Gray {
	size := grey.Rect.Size()
	if means.Rect.Empty() {
		return means
	}
	for y := range size.Y {
		above := grey.Pix[max(y-1, 0)*grey.Stride:][:size.X]
		here := grey.Pix[y*grey.Stride:][:size.X]
		below := grey.Pix[min(y+1, size.Y-1)*grey.Stride:][:size.X]
		out := means.Pix[y*size.X:][:size.X]
		middle := uint32(above[0]) + uint32(here[0]) + uint32(below[0])
		left := middle
		for x := 1; x < size.X; x++ {
			right := uint32(above[x]) + uint32(here[x]) + uint32(below[x])
			out[x-1] = uint8((left + middle + right + 4) / 9)
			left = middle
			middle = right
		}
		out[size.X-1] = uint8((left + 2*middle + 4) / 9)
	}
	return means
}

// measure returns a blob's area and grey levels, using only the pixels that are set in the mask `material`. The grey
// levels exclude the blob's blurred edge, unless the blob is so thin that nothing else remains.
func (s scene) measure(pixels, material vision.Region) (b blob) {
	pixels = pixels.Intersection(material)
	b.netArea = int(pixels.Area())
	if within := pixels.Intersection(s.interior); len(within) > 0 {
		pixels = within
	}
	inner := pixels.Histogram(s.smooth)
	b.area = b.netArea
	b.lower = inner.Quantile(0.25)
	b.median = inner.Quantile(0.5)
	b.upper = inner.Quantile(0.75)
	b.toneShares = s.tones.shares(inner)
	return b
}

// foreignBlobs lists the foreground blobs that are too light or too dark to be one of the objects. It skips blobs that
// touch an object and are thinner than one, going by radius, because those are probably shadows or tray pockets.
func (s scene) foreignBlobs(objects []vision.Region, radius float64) []vision.Region {
	rest := s.foreground.Difference(s.material)
	if len(rest) == 0 {
		return nil
	}
	inObject := vision.Union(objects...)
	rest = rest.Difference(inObject)
	thick := rest.Erode(coreRadius*radius, s.size)
	besideObject := inObject.Dilate(1, s.size)
	return slices.DeleteFunc(rest.Components(), func(pixels vision.Region) bool {
		return len(pixels.Intersection(thick)) == 0 && len(pixels.Intersection(besideObject)) > 0
	})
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
