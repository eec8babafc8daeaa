package gauge

import (
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
)

// This file detects rough patches, such as the fracture face of a chip. Region growing cannot outline such a patch,
// because it has no single grey level. A rough patch differs from lint in that it fills an area, and from a soft
// shadow in that it is rougher than the rest of the surface. See ADR 0138.

const (
	// A patch must fill filledShare of a window that lies against the edge. The window reaches windowHalfPx along the
	// edge in both directions, and windowDepthPx beyond the edge's blur.
	windowHalfPx  = 6
	windowDepthPx = 8
	filledShare   = 0.7
	// lagPx is the distance between the three samples of a second difference.
	lagPx = 3
	// A patch must be this many times as rough as the undamaged surface.
	rougher = 2
	// sections is the number of pieces into which an edge is cut in the search for undamaged surface.
	sections = 7
)

// roughness is the typical absolute second difference of the grey level, in the direction where that difference is
// largest and in the direction where it is smallest. Both are near 0 in a soft shadow. Ribs and streaks raise only the
// largest, and grains raise both.
type roughness struct{ largest, smallest float64 }

// roughPatches returns the extent of each rough patch that fills a window around one of the seeds. An extent runs along
// a scan line, from the edge to the far end of the patch.
func (s *surface) roughPatches(seeds []cell) (extents [][2]point) {
	slices.SortFunc(seeds, func(a, b cell) int { return a.line - b.line })
	next := 0
	for _, c := range seeds {
		if c.line < next || s.filled(c.line, 0, 0) < 0.5 || s.filled(c.line, 0, windowDepthPx) < filledShare {
			continue
		}
		next = c.line + windowHalfPx/s.pitch
		if !s.isRough(c, 2*windowHalfPx) {
			continue
		}
		// Look ahead by a whole window, so that a few ordinary grains do not end the patch.
		for s.filled(c.line, c.depth+1, c.depth+1+windowDepthPx) >= filledShare/2 {
			c.depth++
		}
		extents = append(extents, s.extentTo(c))
	}
	return extents
}

// widePatches is like roughPatches, for patches that do not stand out by their grey level. Such a patch may have the
// surface's own shade, or may cover so much of the edge that it sets the usual level. Only its width tells it from lint,
// so three windows in a row must be rough.
func (s *surface) widePatches() (extents [][2]point) {
	if s.edgeLevels == nil {
		return nil
	}
	// The levels right beside the edge must vary too, because print that stays clear of the edge is no fault.
	n := len(s.hits)
	changes := make([]float64, n)
	var means [sections]float64
	for i := range changes {
		changes[i] = math.Abs(s.edgeLevels[(i+2)%n] - s.edgeLevels[i])
		means[i*sections/n] += changes[i] * sections / float64(n)
	}
	least := max(rougher*slices.Min(means[:]), s.minContrast/4)
	half := windowHalfPx / s.pitch
	for line := 0; line < n; line += half {
		varying := 0
		for i := line - 3*half; i < line+3*half; i++ {
			if at := s.wrapped(i); at >= 0 && at < n && changes[at] > least {
				varying++
			}
		}
		isRough := func(aside, depth int) bool { return s.isRough(cell{line + aside, depth}, windowHalfPx) }
		if varying < 3*half || !isRough(0, 0) || !isRough(-2*half, 0) || !isRough(2*half, 0) {
			continue
		}
		depth := lagPx
		for isRough(0, depth) {
			depth += lagPx
		}
		extents = append(extents, s.extentTo(cell{line, depth - 1}))
	}
	return extents
}

func (s *surface) extentTo(c cell) [2]point {
	h := s.hits[c.line]
	return [2]point{h.at(h.position), h.at(s.along(c))}
}

// isRough reports whether the window that begins at c, and reaches halfPx to both sides, is clearly rougher than the
// undamaged surface.
func (s *surface) isRough(c cell, halfPx int) bool {
	if s.smooth == nil {
		s.smooth = new(s.usualRoughness())
	}
	reach := halfPx / s.pitch
	own := s.roughnessOf(c.line-reach, c.line+reach, reach/3, c.depth)
	return own.largest > max(rougher*s.smooth.largest, s.minContrast/3) ||
		own.smallest > max(rougher*s.smooth.smallest, s.minContrast/8)
}

// wrapped continues the numbers of the scan lines across the start of a whole circle.
func (s *surface) wrapped(line int) int {
	n := len(s.hits)
	if line >= 0 && line < n {
		return line
	}
	stride := length(s.hits[1].direction - s.hits[0].direction)
	if length(s.hits[n-1].direction-s.hits[0].direction) < 2*stride {
		return (line + n) % n
	}
	return line
}

// filled returns the fraction of a window that stands out from the surface. The window is centred on a scan line, and
// lies between two depths.
func (s *surface) filled(line, from, to int) float64 {
	const stridePx = 2
	var cells, unusual float64
	for aside := -windowHalfPx; aside <= windowHalfPx; aside += stridePx {
		for depth := from; depth <= min(to, int(s.clearRoom-s.blur)); depth += stridePx {
			if c := (cell{s.wrapped(line + aside/s.pitch), depth}); s.contains(c) {
				cells++
				if s.excessOver(c, s.minContrast/2) != 0 {
					unusual++
				}
			}
		}
	}
	return unusual / max(cells, 1)
}

// usualRoughness returns the roughness of the undamaged surface. It takes the second smoothest of several sections of
// the edge, because a patch may cover most of a short edge.
func (s *surface) usualRoughness() roughness {
	const linesEach = 8
	var largest, smallest [sections]float64
	n := len(s.hits)
	for i := range sections {
		r := s.roughnessOf(i*n/sections, (i+1)*n/sections-1, max(n/(sections*linesEach), 1), 0)
		if r == (roughness{}) && !s.contains(cell{(2*i + 1) * n / (2 * sections), 2 * lagPx}) {
			r = roughness{math.Inf(1), math.Inf(1)} // The region ends too near the edge to measure this section.
		}
		largest[i] = r.largest
		smallest[i] = r.smallest
	}
	return roughness{
		vision.Binned.QuantileInPlace(largest[:], 1.5/sections),
		vision.Binned.QuantileInPlace(smallest[:], 1.5/sections),
	}
}

// roughnessOf measures a window that begins at the depth `from`, on every stride-th scan line from first to last.
func (s *surface) roughnessOf(first, last, stride, from int) roughness {
	const (
		diagonal = lagPx / math.Sqrt2
		// typical is a quantile below the median, so that a fibre that crosses a shadow does not make the shadow rough.
		typical = 0.35
	)
	var largest, smallest []float64
	for line := first; line <= last; line += stride {
		for depth := from + lagPx; depth <= min(from+windowDepthPx+1, int(s.clearRoom-s.blur)-lagPx); depth += 2 {
			c := cell{s.wrapped(line), depth}
			if !s.contains(cell{c.line, depth + lagPx}) {
				continue
			}
			p := s.hits[c.line].at(s.along(c))
			middle := s.levelAt(p)
			var differences [4]float64
			for i, lag := range [...]point{lagPx, lagPx * 1i, diagonal * (1 + 1i), diagonal * (1 - 1i)} {
				differences[i] = math.Abs(s.levelAt(p-lag) - 2*middle + s.levelAt(p+lag))
			}
			largest = append(largest, slices.Max(differences[:]))
			smallest = append(smallest, slices.Min(differences[:]))
		}
	}
	if len(largest) == 0 {
		return roughness{}
	}
	return roughness{vision.Binned.QuantileInPlace(largest, typical), vision.Binned.QuantileInPlace(smallest, typical)}
}

// roughPatches returns how far the rough patches along the edge reach from the fitted shape.
func (e *edge) roughPatches(c *scanner) track {
	t := track{joinPx: 2 * samePlacePx, period: 2 * math.Pi * e.radius}
	for _, extent := range e.rough {
		end := c.inPlane(extent[1])
		t.spots = append(t.spots, spot{e.positionOf(end), math.Abs(e.depth(end)), extent})
	}
	return t
}
