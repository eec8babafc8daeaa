package count

import (
	"image"
	"iter"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// edgeWidth is how far a lens blurs an outline into the object, in px. Pixels there have mixed grey levels.
const edgeWidth = 2

// clippedFrom is the grey level of an overexposed pixel, after JPEG has rounded it.
const clippedFrom = 254

// scene is a segmented region.
type scene struct {
	smooth     []uint8 // the grey levels, averaged over 3 x 3 px against noise
	foreground mask    // what lies on the objects' side of the threshold
	interior   mask    // the foreground without its blurred edge
	material   mask    // the foreground that has the objects' grey levels, with its blurred edge
}

// segment finds the pixels of objects. The threshold places their outlines, so that an area hardly depends on the
// light. The grey levels then remove what only differs from the background, such as the pocket around half a tablet.
func (c checker) segment(grey *image.Gray, region inspection.Region) scene {
	area := region.Rect()
	m := mask{width: area.Dx(), set: make([]bool, area.Dx()*area.Dy())}
	pixels := func(visit func(at int, v uint8)) {
		for span := range (inspection.Area{Polygon: region.Polygon}).Spans(area) {
			from := span.Min.Sub(area.Min)
			for i, v := range grey.Pix[grey.PixOffset(from.X, from.Y):][:span.Dx()] {
				visit(from.Y*m.width+from.X+i, v)
			}
		}
	}
	threshold := c.threshold
	hasContrast := true
	if threshold == 0 {
		var all histogram
		pixels(func(_ int, v uint8) { all[v]++ })
		threshold, hasContrast = c.automaticThreshold(&all)
	}
	if hasContrast {
		pixels(func(at int, v uint8) { m.set[at] = (v > threshold) == c.bright })
	}
	s := scene{smooth: boxFilter(grey), foreground: m, interior: m.fartherThan(edgeWidth, false), material: m}
	if c.grey != anyGrey {
		s.material = s.within(c.grey)
	}
	return s
}

// within returns the foreground without the patches of other grey levels. Blurred edges and fine texture stay, because
// the patches are found by a morphological opening.
func (s scene) within(grey levels) mask {
	matching := s.foreground.clone()
	for at, v := range s.smooth {
		matching.set[at] = matching.set[at] && grey.contains(v)
	}
	near := s.foreground.without(matching.fartherThan(edgeWidth, true))
	clearOfPatches := s.interior.without(near).fartherThan(edgeWidth, true)
	for at, isClear := range clearOfPatches.set {
		near.set[at] = near.set[at] && isClear
	}
	return near
}

// automaticThreshold returns Otsu's threshold, but at least halfway from the background to the objects' grey levels.
// Where there are few objects, Otsu's method would otherwise split faint pockets from their tray.
func (c checker) automaticThreshold(h *histogram) (threshold uint8, hasContrast bool) {
	threshold, darkMean, brightMean := h.otsu()
	hasContrast = brightMean-darkMean >= minContrast
	if c.bright {
		return max(threshold, uint8((darkMean+c.grey.low)/2)), hasContrast
	}
	// A clipped background no longer follows the light, so that more light would push pale objects over the threshold.
	if isClipped := h.quantile(0.75) >= clippedFrom; isClipped && c.grey != anyGrey {
		threshold = max(threshold, uint8(c.grey.high))
	}
	return min(threshold, uint8((brightMean+c.grey.high)/2)), hasContrast
}

// boxFilter returns the mean of the 3 x 3 px around each pixel, row after row. It repeats the border.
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

// measure returns the area and the grey levels of the pixels that are material. The grey levels are taken from the
// interior, unless the blob is too thin to have one.
func (s scene) measure(pixels []int, material mask) (b blob) {
	var all, inner histogram
	for _, at := range pixels {
		if !material.set[at] {
			continue
		}
		b.netArea++
		all[s.smooth[at]]++
		if s.interior.set[at] {
			inner[s.smooth[at]]++
		}
	}
	if inner == (histogram{}) {
		inner = all
	}
	b.area = b.netArea
	b.lower = inner.quantile(0.25)
	b.median = inner.quantile(0.5)
	b.upper = inner.quantile(0.75)
	return b
}

// foreignBlobs yields the blobs that stand out from the background in other grey levels than the objects. A blob that
// touches an object is that object's pocket or shadow, unless it is thick enough to be an object of this radius itself.
func (s scene) foreignBlobs(objects [][]int, radius float64) iter.Seq[[]int] {
	inObject := mask{width: s.material.width, set: make([]bool, len(s.material.set))}
	for _, pixels := range objects {
		inObject.fill(pixels)
	}
	rest := s.foreground.without(s.material).without(inObject)
	thick := rest.fartherThan(coreRadius*radius, false)
	touchesObject := func(at int) bool {
		beside := rest.neighbours(at)
		return slices.ContainsFunc(beside[:], inObject.has)
	}
	return func(yield func([]int) bool) {
		for pixels := range rest.components(true) {
			isForeign := slices.ContainsFunc(pixels, thick.has) || !slices.ContainsFunc(pixels, touchesObject)
			if isForeign && !yield(pixels) {
				return
			}
		}
	}
}

// histogram has the number of pixels of each grey level.
type histogram [256]float64

// quantile returns the lowest grey level that a share of the pixels do not exceed.
func (h *histogram) quantile(share float64) uint8 {
	var all, seen float64
	for _, n := range h {
		all += n
	}
	for v, n := range h {
		if seen += n; seen >= share*all {
			return uint8(v)
		}
	}
	return 0
}

// otsu returns the highest grey value of the darker class, and the means of both classes (Otsu 1979).
func (h *histogram) otsu() (threshold uint8, darkMean, brightMean float64) {
	var all, sum float64
	for v, n := range h {
		all += n
		sum += n * float64(v)
	}
	var dark, darkSum, best float64
	for v, n := range h {
		dark += n
		darkSum += n * float64(v)
		gap := (sum-darkSum)/(all-dark) - darkSum/dark // NaN while a class is empty
		if variance := dark * (all - dark) * gap * gap; variance > best {
			best = variance
			threshold = uint8(v)
			darkMean = darkSum / dark
			brightMean = darkMean + gap
		}
	}
	return threshold, darkMean, brightMean
}
