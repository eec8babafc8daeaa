package gauge

import (
	"cmp"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
)

// This file detects burrs and chips that have a grey level of their own, unlike both the part and the background. Edge
// tracing misses them, because it still finds a step in brightness at the expected place. So we look instead for a
// patch that touches the edge, stands out from the surrounding texture, and has a sharp boundary. See ADR 0113.

const (
	// maxTextureShare limits what is dismissed as harmless surface texture. A mark with more than this fraction of the
	// edge's contrast is never treated as texture.
	maxTextureShare = 0.6
	// opaqueShare is the contrast from which even a tiny burr or chip is reported, as a fraction of the edge's
	// contrast. Tiny spots with less contrast are taken for lint, which is translucent.
	opaqueShare = 0.5
	// blurredShare scales down minContrast in the search for burrs and chips, because blur makes such small faults
	// fainter.
	blurredShare = 0.8
	// medianSamples is the number of scan lines that are sampled to estimate a median along the edge.
	medianSamples = 47
)

// surface is the strip of image along one side of an edge, which is searched for burrs and chips. A position in the
// strip is given by a scan line and a distance from the edge.
type surface struct {
	*scanner
	hits  []hit
	pitch int // spacing of the scans, in pixels
	// sign says on which side of the edge the surface lies: 1 if a scan line reaches it after crossing the edge, and -1
	// if before.
	sign float64
	// blur and room are distances from the edge, in pixels. blur is where the edge's blur ends. room is where the
	// surface ends, at the next strong edge or the end of the scan line.
	blur, room float64
	clearRoom  float64 // See course.clearRoom.
	maxTexture float64 // maxTexture is the largest difference in grey levels that can still be texture.
	// opaque is the contrast, in grey levels, from which even a tiny fault is reported.
	opaque float64

	shading   []float64 // shading is the grey-level offset that uneven lighting causes on each scan line.
	usual     []float64 // usual caches the median grey level at each distance from the edge.
	low, high float64   // low and high bound the grey levels of the surface's normal texture.
	measured  bool      // measured is true once measureTexture has run.
	visited   [][]bool  // visited[line][depth] is true if the flood fill has reached that position.

	edgeLevels []float64  // edgeLevels has each scan line's level at depth 0. It is nil if the levels are all alike.
	smooth     *roughness // smooth caches usualRoughness.
}

// cell is a position near an edge. It lies on scan line number `line`, `depth` pixels beyond the edge's blur.
type cell struct{ line, depth int }

// patches returns the outline points of the burrs and chips on both sides of an edge. If a burr or chip runs past the
// end of a scan line, its size is unknown, and that end point is returned in `open`. For `rough`, see
// surface.roughPatches.
func (c *scanner) patches(hits []hit, pitch int, along course) (outline, open []point, rough [][2]point) {
	for side, sign := range sides {
		s := surface{
			scanner:    c,
			hits:       hits,
			pitch:      pitch,
			sign:       sign,
			blur:       along.blur[side],
			room:       along.room[side],
			clearRoom:  along.clearRoom[side],
			maxTexture: maxTextureShare * along.contrast,
			opaque:     opaqueShare * along.contrast,
			shading:    make([]float64, len(hits)),
		}
		if s.room < s.blur { // Skip this side if the next edge is too close, as on a thin wire.
			continue
		}
		// Inside a circle, search only about halfway to the centre. The scan lines converge at the centre, so one small
		// defect there would show up on all of them.
		if sign > 0 && along.isCircle() {
			s.room = min(s.room, s.blur+along.radius/2)
			s.clearRoom = min(s.clearRoom, s.blur+along.radius/2)
		}
		seeds := s.seeds(along.isCircle())
		for _, seed := range seeds {
			border, ends := s.grow(seed)
			outline = append(outline, border...)
			open = append(open, ends...)
		}
		outline = append(outline, s.ramps()...)
		rough = append(rough, s.roughPatches(seeds)...)
		if pitch == pitchPx { // On a contour, the turns of a thread beside a plain shank would count as a patch.
			rough = append(rough, s.widePatches()...)
		}
	}
	return outline, open, rough
}

func (s *surface) along(c cell) float64 {
	return s.hits[c.line].position + s.sign*(s.blur+float64(c.depth))
}

func (s *surface) contains(c cell) bool {
	if c.line < 0 || c.line >= len(s.hits) || c.depth < 0 {
		return false
	}
	t := s.along(c)
	return t >= s.hits[c.line].from && t <= s.hits[c.line].to
}

func (s *surface) level(c cell) float64 {
	return s.levelAt(s.hits[c.line].at(s.along(c))) - s.shading[c.line]
}

// usualAt returns the normal grey level at the given distance from the edge. It takes the median along the edge, so a
// halo that runs along the whole edge is not mistaken for a fault.
func (s *surface) usualAt(depth int) float64 {
	for d := len(s.usual); d <= depth; d++ {
		levels := make([]float64, 0, medianSamples)
		for i := range medianSamples {
			if c := (cell{i * len(s.hits) / medianSamples, d}); d == 0 || s.contains(c) {
				levels = append(levels, s.level(c))
			}
		}
		// Too few scan lines reach this depth, so reuse the level of the previous depth.
		if 2*len(levels) < medianSamples {
			s.usual = append(s.usual, s.usual[d-1])
			continue
		}
		previous := math.Inf(-1)
		if d > 0 {
			previous = s.usual[d-1]
		}
		s.usual = append(s.usual, s.median(levels, previous))
	}
	return s.usual[depth]
}

// median sorts the grey levels and returns a typical level, normally their median. If a defect covers half of the edge,
// the levels form two clusters, and the median may fall in the gap between them. The result is then taken from the
// cluster closer to `preferred`.
func (s *surface) median(levels []float64, preferred float64) float64 {
	low := vision.Binned.QuantileInPlace(levels, 0.42)
	high := vision.Binned.QuantileInPlace(levels, 0.58)
	middle := levels[len(levels)/2]
	switch {
	case high-low <= s.minContrast/2 || min(middle-low, high-middle) < (high-low)/5:
		return middle
	case preferred > (low+high)/2:
		return high
	}
	return low
}

// excess returns the grey level at c minus the usual level at that distance from the edge. It returns 0 if noise or
// texture explains the difference.
func (s *surface) excess(c cell) float64 { return s.excessOver(c, blurredShare*s.minContrast) }

// excessOver is like excess, but takes the number of grey levels below which a difference is noise.
func (s *surface) excessOver(c cell, noise float64) float64 {
	level := s.level(c)
	usual := s.usualAt(c.depth)
	off := level - usual
	// A shadow or halo along the edge can push even the usual grey level outside the texture's range. In that case,
	// shift the level so that the usual level would lie in the middle of the range.
	if usual < s.low || usual > s.high {
		level = (s.low+s.high)/2 + off
	}
	isTexture := level > s.low && level < s.high && math.Abs(off) < s.maxTexture
	if isTexture || math.Abs(off) < noise {
		return 0
	}
	return off
}

// seeds returns the positions at which a burr or chip may start. They lie next to the edge and have an unusual grey
// level. The most unusual position comes first.
func (s *surface) seeds(isRound bool) (seeds []cell) {
	levels := make([]float64, len(s.hits))
	for i := range levels {
		levels[i] = s.level(cell{line: i})
	}
	if slices.Max(levels)-slices.Min(levels) < blurredShare*s.minContrast {
		return nil
	}
	s.edgeLevels = levels
	s.fitShading(levels, isRound)
	standsOut := func(c cell) bool { return s.contains(c) && s.excess(c) != 0 }
	for i := range s.hits {
		if c := (cell{line: i}); standsOut(c) {
			seeds = append(seeds, c)
		}
	}
	if len(seeds) == 0 {
		return nil
	}
	s.measureTexture()
	s.visited = make([][]bool, len(s.hits))
	seeds = slices.DeleteFunc(seeds, func(c cell) bool { return !standsOut(c) })
	slices.SortFunc(seeds, func(a, b cell) int { return cmp.Compare(math.Abs(s.excess(b)), math.Abs(s.excess(a))) })
	return seeds
}

// visit marks position c as visited, and reports whether this is the first visit.
func (s *surface) visit(c cell) bool {
	for len(s.visited[c.line]) <= c.depth {
		s.visited[c.line] = append(s.visited[c.line], false)
	}
	isNew := !s.visited[c.line][c.depth]
	s.visited[c.line][c.depth] = true
	return isNew
}

// isFringe reports whether the position `seed` adjoins a fault that was already found. If so, it is only the blurred
// fringe of that fault.
func (s *surface) isFringe(seed cell) bool {
	beside := s.visited[max(seed.line-1, 0):min(seed.line+2, len(s.visited))]
	return slices.ContainsFunc(beside, func(depths []bool) bool { return len(depths) > 0 && depths[0] })
}

// belongs reports whether c is inside a defect. The defect's grey level differs from normal by `strength`, and c counts
// if it differs by at least half as much.
func (s *surface) belongs(c cell, strength float64) bool {
	return s.contains(c) && s.excess(c)/strength >= 0.5
}

// isFibre reports whether the anomaly at c looks like harmless lint: translucent, short and thin. It counts as thin if
// neither a stubPx square nor a needleWidthPx by needleDepthPx rectangle fits inside it.
func (s *surface) isFibre(c cell, strength float64) bool {
	const (
		stubPx        = 8
		needleWidthPx = 4
		needleDepthPx = 7
		longestPx     = 14
	)
	if c.depth >= longestPx || math.Abs(s.excess(c)) >= s.opaque {
		return false
	}
	isNeedle := c.depth+1 >= needleDepthPx && s.holds(c, strength, needleWidthPx, needleDepthPx)
	return !isNeedle && !s.holds(c, strength, stubPx, stubPx)
}

// holds reports whether a suspected burr or chip is thick enough at c to contain a rectangle of widthPx by depthPx. The
// rectangle extends from c towards the part's edge, and is clipped at that edge.
func (s *surface) holds(c cell, strength float64, widthPx, depthPx int) bool {
	// A circle's scan lines fan out like spokes, so measure their spacing where c lies.
	spacing := length(s.hits[1].at(s.along(c)) - s.hits[0].at(s.along(c)))
	lines := int(math.Round(float64(widthPx) / max(spacing, float64(s.pitch))))
	run := 0
	for j := c.line - lines + 1; j < c.line+lines && run < lines; j++ {
		// The defect may extend past the first or last scan line, so reflect j back into range instead of stopping
		// there.
		i := min(max(j, -1-j), 2*len(s.hits)-1-j)
		run++
		tip := max(int(math.Round(s.sign*(s.along(c)-s.along(cell{line: i})))), 0)
		for depth := tip; depth > max(tip-depthPx, -1) && run > 0; depth-- {
			if !s.belongs(cell{i, depth}, strength) {
				run = 0
			}
		}
	}
	return run == lines
}

// neighbours lists the offsets with which the grow method flood-fills a burr or chip. The diagonal ones keep a thin,
// slanted burr connected.
var neighbours = [...]cell{{0, 1}, {0, -1}, {1, 0}, {-1, 0}, {1, 2}, {-1, 2}}

// grow flood-fills the suspected burr or chip that starts at seed, and returns its outline (see outlineOf). It returns
// nothing if the area has no sharp boundary, as with a soft shadow.
func (s *surface) grow(seed cell) (outline, open []point) {
	const (
		// A defect's boundary counts as sharp if, just outside it, the contrast has dropped below fadedShare times the
		// defect's contrast.
		fadedShare = 0.2
		// On a textured surface, more contrast may remain than fadedShare allows. The extra is ribShare times the
		// texture's range of grey levels.
		ribShare   = 0.15
		sharpShare = 0.4 // fraction of the boundary that must be sharp
		// rootPx is how far from the part's edge a fault's outline is tested for sharpness, in pixels. Testing the
		// whole outline would make large faults harder to find than small ones.
		rootPx = 10
	)
	if s.isFringe(seed) || !s.visit(seed) {
		return nil, nil
	}
	strength := s.excess(seed)
	faded := fadedShare + ribShare*(s.high-s.low)/math.Abs(strength)
	reach := int(math.Ceil(s.blur))
	var border, sharp float64
	patch := []cell{seed}
	for i := 0; i < len(patch); i++ {
		c := patch[i]
		for _, d := range neighbours {
			next := cell{c.line + d.line, c.depth + d.depth}
			if s.belongs(next, strength) {
				if s.visit(next) {
					patch = append(patch, next)
				}
				continue
			}
			beyond := cell{c.line + d.line*(1+reach/s.pitch), c.depth + d.depth*reach}
			if d.line*d.depth == 0 && c.depth < rootPx && s.contains(beyond) {
				border++
				if (s.level(beyond)-s.usualAt(beyond.depth))/strength < faded {
					sharp++
				}
			}
		}
	}
	if sharp < sharpShare*border {
		return nil, nil
	}
	return s.outlineOf(patch, strength)
}

// outlineOf returns the outline of the defect that covers the cells in patch. The outline has one point per scan line,
// where the defect is furthest from the part's edge. Points at the end of a scan line, where the defect may continue
// unseen, are also returned in `open`.
func (s *surface) outlineOf(patch []cell, strength float64) (outline, open []point) {
	slices.SortFunc(patch, func(a, b cell) int { return cmp.Or(a.line-b.line, b.depth-a.depth) })
	done := -1
	for _, c := range patch {
		if c.line == done || s.hits[c.line].isGap || s.isFibre(c, strength) {
			continue
		}
		done = c.line
		p := s.hits[c.line].at(s.along(c))
		outline = append(outline, p)
		if !s.contains(cell{c.line, c.depth + 1}) {
			open = append(open, p)
		}
	}
	return outline, open
}
