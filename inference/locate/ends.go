package locate

import (
	"image"
	"math"
	"math/cmplx"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// ends describes where a template's part ends. Its lengths are in px of one level of the pyramid, and its points are
// written as x + iy. It is read-only.
type ends struct {
	all      []end
	level    int
	template raster  // at that level
	ground   float64 // the grey around the part
	typical  float64 // the grey of the part
}

// end is a place where the outline reaches furthest in some direction, such as a tip, a prong or the side of a plate.
type end struct {
	way   complex128    // unit vector out of the part
	limit float64       // by how much the end may move along way
	rays  []ray         // spread over the end's width
	sides [2]complex128 // on the ground to the left and the right, level with the end
}

// ray is a scan line that crosses an end along its way.
type ray struct {
	at    complex128 // on the outline
	grey  float64    // of the part behind the outline
	depth float64    // how far back the part is solid
}

func pointOf(p complex128) inspection.Point { return inspection.Point{X: real(p), Y: imag(p)} }

func times(p complex128, factor float64) complex128 { return complex(real(p)*factor, imag(p)*factor) }

func (r *raster) atPoint(p complex128) float64 { return r.at(real(p), imag(p)) }

// findEnds returns no ends if the template shows no outline, or if the part is round and so has no known angle.
func (l *Locator) findEnds(levels pyramid) ends {
	const (
		lengthPx = 160 // of the part at the chosen level, at least
		minLimit = 2   // px; blur alone moves an outline by less
	)
	s := ends{level: min(levelFor(l.body.length, lengthPx), l.body.level, len(levels)-1)}
	if l.round {
		return s
	}
	s.template = levels[s.level]
	area := newBitmap(s.template.w, s.template.h)
	area.fillAreas(l.mask, scaleOf(s.level))
	if len(l.mask) == 0 {
		area.fillAreas([]inspection.Area{l.gauge.hull}, scaleOf(s.level))
	}
	part, outline := s.silhouette(area)
	// Without a mask, a piece that leaves the template may be a rail, or a track on a board.
	isOnPart := func(i int) bool { return part.set[i] }
	if outline == nil || l.body.fills && slices.ContainsFunc(borderOf(part.w, part.h), isOnPart) {
		return s
	}
	hull := inspection.ConvexHull(outline)
	axes := axesOf(outline, hull)
	box := boundsAlong(hull, axes[0])
	length := max(box.W(), box.H())
	for _, axis := range axes {
		limit := max(maxGrowth*length, minLimit)
		for _, way := range [...]complex128{axis, -axis} {
			s.addEnds(newSkyline(part, hull, way), limit)
		}
	}
	return s
}

// silhouette measures the greys, and returns the part within an area and its outline. The outline is nil unless one
// piece dominates the area. Several small pieces are features on a surface, whose absence is for the tools to judge.
func (s *ends) silhouette(area bitmap) (part bitmap, outline []inspection.Point) {
	const slack, ringWidth = 2, 3 // px
	var inside []int
	var ring, greys []float64
	for i, d := range area.distances().at {
		if d <= slack {
			inside = append(inside, i)
			greys = append(greys, s.template.grey(i))
		} else if d <= slack+ringWidth {
			ring = append(ring, s.template.grey(i))
		}
	}
	if inside == nil {
		return part, nil
	}
	if ring == nil { // the area fills the template
		for _, i := range borderOf(area.w, area.h) {
			ring = append(ring, s.template.grey(i))
		}
	}
	s.ground = quantile(ring, 0.5)
	swing := func(v []float64) float64 { return max(quantile(v, 0.95)-s.ground, s.ground-quantile(v, 0.05)) }
	contrast := swing(greys)
	threshold := max(min(1.5*swing(ring), contrast/2), contrast/5, minStrength)
	isGround := func(grey float64) bool { return math.Abs(grey-s.ground) <= threshold }
	if greys = slices.DeleteFunc(greys, isGround); len(greys) == 0 {
		return part, nil
	}
	s.typical = quantile(greys, 0.5)
	all := newBitmap(area.w, area.h)
	for _, i := range inside {
		all.set[i] = !isGround(s.template.grey(i))
	}
	span := func(r image.Rectangle) int { return max(r.Dx(), r.Dy()) }
	all = s.withoutShadows(all, span(all.boundsOf(inside))).closed(1)
	piece := all.pieces()[0]
	if 2*len(piece) < len(greys) || 2*span(all.boundsOf(piece)) < span(all.boundsOf(inside)) {
		return part, nil
	}
	part = newBitmap(area.w, area.h)
	all.flood(piece[0], part.set)
	return part, part.outline(piece[0])
}

// withoutShadows removes the shadows that hug a part of the given length. What has a shadow's grey but reaches further
// is a paler piece of the part.
func (s *ends) withoutShadows(all bitmap, length int) bitmap {
	const longestShadow = 0.1 // of the length
	solid := newBitmap(all.w, all.h)
	doubtful := newBitmap(all.w, all.h)
	for i, in := range all.set {
		doubtful.set[i] = in && mayBeShadow(s.template.grey(i), s.ground, s.typical)
		solid.set[i] = in && !doubtful.set[i]
	}
	for i, d := range solid.distances().at {
		if d > longestShadow*float32(length) {
			doubtful.flood(i, solid.set)
		}
	}
	return solid
}

// mayBeShadow reports whether a grey is that of the ground in a shadow, and unlike that of the part.
func mayBeShadow(grey, ground, part float64) bool {
	return grey < ground && grey > deepestShadow*ground && !isPartsStep((grey-ground)/(part-ground))
}

// boundsAlong returns the box around points, in coordinates whose x runs along a unit vector.
func boundsAlong(points []inspection.Point, way complex128) inspection.Box {
	turn := func(p inspection.Point) inspection.Point { return pointOf(complex(p.X, p.Y) / way) }
	return mapped(inspection.Area{Polygon: points}, turn).Bounds()
}

// axesOf returns the unit vectors along which a part can be too long: those of its long straight sides, the longest
// first, and those of the smallest rectangle around it.
func axesOf(outline, hull []inspection.Point) (axes []complex128) {
	const (
		straightness = 2    // px
		minSide      = 0.08 // of the outline
		minSine      = 0.3  // of the angle between two axes
	)
	sidesOf := func(polygon []inspection.Point) (sides []complex128) {
		for i, p := range polygon {
			q := polygon[(i+1)%len(polygon)]
			sides = append(sides, complex(q.X-p.X, q.Y-p.Y))
		}
		return sides
	}
	unit := func(p complex128) complex128 { return times(p, 1/cmplx.Abs(p)) }
	add := func(axis complex128) {
		if !slices.ContainsFunc(axes, func(a complex128) bool { return math.Abs(imag(axis/a)) < minSine }) {
			axes = append(axes, axis)
		}
	}
	half := len(outline) / 2
	sides := sidesOf(append(thin(outline[:half+1], straightness), thin(outline[half:], straightness)...))
	slices.SortStableFunc(sides, func(a, b complex128) int { return int(cmplx.Abs(b)) - int(cmplx.Abs(a)) })
	for _, side := range sides {
		if cmplx.Abs(side) >= minSide*float64(len(outline)) {
			add(unit(side))
		}
	}
	var best complex128
	least := math.Inf(1)
	for _, side := range sidesOf(hull) {
		if box := boundsAlong(hull, unit(side)); box.W()*box.H() < least {
			least = box.W() * box.H()
			best = unit(side)
		}
	}
	add(best)
	add(best * 1i)
	return axes
}

// skyline says how far a silhouette reaches in one direction, on parallel lines that are 1 px apart.
type skyline struct {
	origin, way complex128
	heights     []float64 // from the origin along way; -Inf where a line misses the part, as the outer lines do
}

// sideGap is the distance in px between a part and the ground that an end is compared with.
const sideGap = 3

func newSkyline(part bitmap, hull []inspection.Point, way complex128) skyline {
	box := grown(boundsAlong(hull, way), 2*sideGap+0.5) // flank reads lines beyond the gap
	k := skyline{origin: complex(box.X1, box.Y1) * way, way: way, heights: make([]float64, int(box.H())+1)}
	for line := range k.heights {
		k.heights[line] = math.Inf(-1)
		for height := box.W(); height > 0; height-- {
			if p := k.point(line, height); part.has(int(math.Floor(real(p))), int(math.Floor(imag(p)))) {
				k.heights[line] = height
				break
			}
		}
	}
	return k
}

func (k skyline) point(line int, height float64) complex128 {
	return k.origin + complex(height, float64(line))*k.way
}

// flank follows the skyline from a peak to one side, where step is 1 or -1. It returns the last line of the peak, and a
// line on the ground beside it. That line clears the shank behind a pointed tip. The result is false if the skyline
// rises above the peak before it has clearly fallen.
func (k skyline) flank(peak, step int, limit float64) (last, ground int, ok bool) {
	const prominence, shank = 3, 14 // limits
	top := k.heights[peak]
	for last = peak; k.heights[last+step] > top-prominence*limit; last += step {
		if k.heights[last+step] > top {
			return 0, 0, false
		}
	}
	ground = last + step
	for line := ground; k.heights[ground] > top-shank*limit && k.heights[line] < top-limit; line += step {
		if k.heights[line] < k.heights[ground]-limit {
			ground = line
		}
	}
	for gap := 0; gap < sideGap && k.heights[ground+2*step] <= k.heights[ground]+limit; gap++ {
		ground += step
	}
	return last, ground, true
}

// addEnds adds an end for each peak of a skyline.
func (s *ends) addEnds(k skyline, limit float64) {
	const maxRays = 9
	for peak := 0; peak < len(k.heights); peak++ {
		top := k.heights[peak]
		if math.IsInf(top, -1) {
			continue
		}
		first, left, fallsLeft := k.flank(peak, -1, limit)
		last, right, fallsRight := k.flank(peak, 1, limit)
		if !fallsLeft || !fallsRight {
			continue
		}
		var rays []ray
		for line := first; line <= last; line++ {
			if k.heights[line] < top-limit {
				continue
			}
			if r, ok := s.rayAt(k.point(line, k.heights[line]), k.way, limit); ok {
				rays = append(rays, r)
			}
		}
		e := end{way: k.way, limit: limit, sides: [2]complex128{k.point(left, top), k.point(right, top)}}
		n := min(len(rays), maxRays)
		for i := range n {
			e.rays = append(e.rays, rays[(2*i+1)*len(rays)/(2*n)])
		}
		if n > 1 {
			s.all = append(s.all, e)
		}
		peak = last
	}
}

// rayAt measures the template at the outermost pixel of its silhouette. The result is false if the part does not
// clearly end there, as where the mask or the template's border cuts through it.
func (s *ends) rayAt(p, way complex128, limit float64) (r ray, ok bool) {
	const fine = 0.25 // px
	grey := func(t float64) float64 { return s.template.atPoint(p + times(way, t)) }
	var greys []float64
	for t := 1.0; t <= limit+1; t++ {
		greys = append(greys, grey(-t))
	}
	r.grey = quantile(greys, 0.5)
	isPart := func(t float64) bool { return (grey(t)-s.ground)/(r.grey-s.ground) > 0.5 }
	isSharp := (grey(-2)-grey(2))/(r.grey-s.ground) > faintStep
	if math.Abs(r.grey-s.ground) < math.Abs(s.typical-s.ground)/4 || isPart(limit) || !isSharp {
		return r, false
	}
	t := 2.0
	for t > -2 && !isPart(t) {
		t -= fine
	}
	r.at = p + times(way, t+fine/2)
	for r.depth < limit/maxGrowth && isPart(t-r.depth-1) {
		r.depth++
	}
	return r, true
}
