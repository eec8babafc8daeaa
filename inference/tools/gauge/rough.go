package gauge

import (
	"math"
	"slices"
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
)

// roughness is the typical absolute second difference of the grey level, in the direction where that difference is
// largest and in the direction where it is smallest. Both are near 0 in a soft shadow. Ribs and streaks raise only the
// largest, and grains raise both.
type roughness struct{ largest, smallest float64 }

// roughPatches returns the extent of each rough patch that contains one of the seeds. An extent runs along a scan
// line, from the edge to the far end of the patch.
func (s *surface) roughPatches(seeds []cell) (extents [][2]point) {
	const rougher = 2 // A patch must be this many times as rough as the rest of the surface.
	if s.room-s.blur < 2*lagPx {
		return nil
	}
	slices.SortFunc(seeds, func(a, b cell) int { return a.line - b.line })
	var usual *roughness
	next := 0
	for _, seed := range seeds {
		if seed.line < next || s.filled(seed.line, 0, 0) < 0.5 || s.filled(seed.line, 0, windowDepthPx) < filledShare {
			continue
		}
		next = seed.line + windowHalfPx/s.pitch
		if usual == nil {
			usual = new(s.roughnessOf(0, len(s.hits)-1, max(len(s.hits)/medianSamples, 1)))
		}
		reach := 2 * windowHalfPx / s.pitch
		own := s.roughnessOf(seed.line-reach, seed.line+reach, reach/3)
		if own.largest > max(rougher*usual.largest, s.minContrast/2) ||
			own.smallest > max(rougher*usual.smallest, s.minContrast/6) {
			h := s.hits[seed.line]
			extents = append(extents, [2]point{h.at(h.position), h.at(s.along(s.farEnd(seed)))})
		}
	}
	return extents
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
		for depth := from; depth <= min(to, int(s.room-s.blur)); depth += stridePx {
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

// farEnd follows a rough patch away from the edge. It looks ahead, so that a few ordinary grains do not end the patch.
func (s *surface) farEnd(c cell) cell {
	for s.filled(c.line, c.depth+1, c.depth+1+windowDepthPx) >= filledShare/2 {
		c.depth++
	}
	return c
}

// roughnessOf measures the surface next to the edge, on every stride-th scan line from first to last.
func (s *surface) roughnessOf(first, last, stride int) roughness {
	const (
		diagonal = lagPx / math.Sqrt2
		// typical is a quantile below the median, so that a fibre that crosses a shadow does not make the shadow rough.
		typical = 0.35
	)
	var largest, smallest []float64
	for line := first; line <= last; line += stride {
		for depth := lagPx; depth <= min(windowDepthPx+1, int(s.room-s.blur)-lagPx); depth += 2 {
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
	return roughness{quantile(largest, typical), quantile(smallest, typical)}
}

// roughPatches returns how far the rough patches along the edge reach from the fitted shape.
func (e *edge) roughPatches(c *caliper) track {
	t := track{joinPx: 2 * samePlacePx, period: 2 * math.Pi * e.radius}
	for _, extent := range e.rough {
		end := c.inPlane(extent[1])
		t.spots = append(t.spots, spot{e.positionOf(end), math.Abs(e.depth(end)), extent})
	}
	return t
}
