package locate

import (
	"cmp"
	"image"
	"math"
	"math/cmplx"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// ends describes where the part ends in the template image, so that parts which are too long or too short can be
// detected. Lengths are in pixels of a downscaled copy of the template. Points are complex numbers x + iy. An ends
// value is never modified once built.
type ends struct {
	all      []end
	level    int
	template vision.Raster // template is the template image, downscaled by a factor of 2^level.
	ground   float64       // grey value of the background around the part
	typical  float64       // median grey value of the part
	part     vision.Bitmap // part marks the pixels of the part.
	length   float64       // length is the part's length, or 0 if the part has no visible outline.
}

// end is a place where the outline reaches furthest in some direction, such as a tip, a prong or the side of a plate.
type end struct {
	way   complex128    // way is a unit vector that points out of the part at this end.
	limit float64       // limit is how many pixels too long or too short the part may be at this end.
	rays  []ray         // rays are the scan lines that measure this end of the part, spread across its width.
	sides [2]complex128 // sides are two points on the background, one on each side of this end of the part.
}

// ray is a scan line that runs from inside the part, across one of its ends, into the background.
type ray struct {
	at   complex128 // where the ray crosses the outline
	grey float64    // grey value of the part just inside the outline
	// depth is the length of the ray that lies inside the part, from the outline to the first gap, in pixels.
	depth float64
}

func pointOf(p complex128) inspection.Point { return inspection.Point{X: real(p), Y: imag(p)} }

func times(p complex128, factor float64) complex128 { return complex(real(p)*factor, imag(p)*factor) }

func atPoint(r *vision.Raster, p complex128) float64 { return r.At(real(p), imag(p)) }

// findEnds finds the extremities of the part in the template, for the length check. It finds none if the part has no
// visible outline. Round parts are skipped too, because their angle is unknown.
func (l *Locator) findEnds(levels vision.Pyramid) ends {
	const (
		lengthPx = 160 // lengthPx limits downscaling, so that the part remains at least this many pixels long.
		// minLimit is the smallest length tolerance, in pixels. Blur alone cannot move an outline this far.
		minLimit = 2
	)
	s := ends{level: min(vision.LevelFor(l.body.length, lengthPx), l.body.level, len(levels)-1)}
	s.template = levels[s.level]
	area := vision.NewBitmap(s.template.W, s.template.H)
	area.FillAreas(l.mask, vision.ScaleOf(s.level))
	if len(l.mask) == 0 {
		area.FillAreas([]inspection.Area{l.gauge.hull}, vision.ScaleOf(s.level))
	}
	part, outline := s.silhouette(area)
	// Without an outline, the part's length cannot be checked. Nor can it if the recipe has no mask and the shape runs
	// off the template, because that shape may be a rail or a PCB track rather than the part.
	if outline == nil || l.body.fills && slices.ContainsFunc(vision.Border(part.W, part.H), part.HasIndex) {
		return s
	}
	hull := inspection.ConvexHull(outline)
	axes := axesOf(outline, hull)
	box := boundsAlong(hull, axes[0])
	s.part = part
	s.length = max(box.W(), box.H())
	if l.round {
		return s
	}
	for _, axis := range axes {
		limit := max(maxGrowth*s.length, minLimit)
		for _, way := range [...]complex128{axis, -axis} {
			s.addEnds(newSkyline(part, hull, way), limit)
		}
	}
	return s
}

// silhouette separates the part from the background within an area, and returns the part's pixels and outline. It also
// sets s.ground and s.typical.
//
// The outline is nil unless one connected shape dominates the area. Several small shapes would be features on the
// part's surface rather than the part itself.
func (s *ends) silhouette(area vision.Bitmap) (part vision.Bitmap, outline []inspection.Point) {
	// Pixels up to `slack` px from the area may belong to the part. The background is sampled in a ring of ringWidth px
	// beyond that.
	const slack, ringWidth = 2, 3
	var inside []int
	var ring, greys []float64
	for i, d := range area.DistanceTransform() {
		if d <= slack {
			inside = append(inside, i)
			greys = append(greys, s.template.Grey(i))
		} else if d <= slack+ringWidth {
			ring = append(ring, s.template.Grey(i))
		}
	}
	if inside == nil {
		return part, nil
	}
	if ring == nil { // The area fills the template, so sample the background at the template's border instead.
		ring = valuesOf(vision.Border(area.W, area.H), s.template.Grey)
	}
	s.ground = vision.Quantile(ring, 0.5)
	swing := func(v []float64) float64 {
		return max(vision.Quantile(v, 0.95)-s.ground, s.ground-vision.Quantile(v, 0.05))
	}
	contrast := swing(greys)
	threshold := max(min(1.5*swing(ring), contrast/2), contrast/5, minStrength)
	isGround := func(grey float64) bool { return math.Abs(grey-s.ground) <= threshold }
	if greys = slices.DeleteFunc(greys, isGround); len(greys) == 0 {
		return part, nil
	}
	s.typical = vision.Quantile(greys, 0.5)
	all := area.Only(slices.DeleteFunc(slices.Clone(inside), func(i int) bool { return isGround(s.template.Grey(i)) }))
	span := func(r image.Rectangle) int { return max(r.Dx(), r.Dy()) }
	all = s.withoutShadows(all, span(all.BoundsOf(inside))).CloseAndFill(1)
	piece := all.Components()[0]
	if 2*len(piece) < len(greys) || 2*span(all.BoundsOf(piece)) < span(all.BoundsOf(inside)) {
		return part, nil
	}
	part = all.Only(piece)
	return part, part.Contour(piece[0])
}

// withoutShadows removes the part's shadows from the foreground pixels in `all`. The argument `length` is the part's
// length in pixels.
// A real shadow stays close to the part. An area that looks like shadow but extends far is kept, as a paler section of
// the part.
func (s *ends) withoutShadows(all vision.Bitmap, length int) vision.Bitmap {
	// longestShadow is how far a shadow can extend from the part, as a fraction of the part's length.
	const longestShadow = 0.1
	isShadow := func(i int) bool { return all.Set[i] && mayBeShadow(s.template.Grey(i), s.ground, s.typical) }
	doubtful := vision.BitmapOf(all.W, all.H, isShadow)
	solid := all.Difference(doubtful)
	for i, d := range solid.DistanceTransform() {
		if d > longestShadow*float32(length) {
			doubtful.FloodFill(i, solid.Set)
		}
	}
	return solid
}

// mayBeShadow reports whether a grey value looks like shaded background rather than like the part.
func mayBeShadow(grey, ground, part float64) bool {
	return grey < ground && grey > deepestShadow*ground && !isPartsStep((grey-ground)/(part-ground))
}

// boundsAlong returns the bounding box of the points in a rotated coordinate system. The unit vector `way` is that
// system's x axis.
func boundsAlong(points []inspection.Point, way complex128) inspection.Box {
	turn := func(p inspection.Point) inspection.Point { return pointOf(complex(p.X, p.Y) / way) }
	return mapped(inspection.Area{Polygon: points}, turn).Bounds()
}

// axesOf returns the directions, as unit vectors, in which a part's length is checked. These are the directions of its
// long straight sides, longest first, followed by the axes of its minimum-area bounding rectangle.
func axesOf(outline, hull []inspection.Point) (axes []complex128) {
	const (
		straightness = 2 // allowed deviation from a straight line, in pixels
		// Sides shorter than minSide times the part's perimeter are ignored.
		minSide = 0.08
		minSine = 0.3 // Two axes count as duplicates if the sine of the angle between them is below minSine.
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
	sides := sidesOf(vision.Simplify(outline, straightness))
	slices.SortStableFunc(sides, func(a, b complex128) int { return int(cmplx.Abs(b)) - int(cmplx.Abs(a)) })
	for _, side := range sides {
		if cmplx.Abs(side) >= minSide*float64(len(outline)) {
			add(unit(side))
		}
	}
	area := func(side complex128) float64 {
		box := boundsAlong(hull, unit(side))
		return box.W() * box.H()
	}
	best := unit(slices.MinFunc(sidesOf(hull), func(a, b complex128) int { return cmp.Compare(area(a), area(b)) }))
	add(best)
	add(best * 1i)
	return axes
}

// skyline is the profile of a part as seen from one direction. It records how far the part extends along each of many
// parallel scan lines, 1 px apart.
type skyline struct {
	origin, way complex128
	// heights[i] is how far the part extends from the origin along scan line i. It is -Inf if the line misses the part.
	heights []float64
}

// sideGap is the sideways distance, in pixels, between an end of the part and the points at which the background is
// sampled.
const sideGap = 3

func newSkyline(part vision.Bitmap, hull []inspection.Point, way complex128) skyline {
	// Add empty scan lines on both sides, because skyline.flank reads more than sideGap lines past the part.
	box := grown(boundsAlong(hull, way), 2*sideGap+0.5)
	k := skyline{origin: complex(box.X1, box.Y1) * way, way: way, heights: make([]float64, int(box.H())+1)}
	for line := range k.heights {
		k.heights[line] = math.Inf(-1)
		for height := box.W(); height > 0; height-- {
			if p := k.point(line, height); part.Has(int(math.Floor(real(p))), int(math.Floor(imag(p)))) {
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

// flank finds one side of a peak in k.heights, such as a prong of the part. It walks from `peak` in the direction
// `step` (1 or -1), and returns:
//   - last, the last scan line on the peak.
//   - ground, a scan line further out at which to sample the background. It misses the prong even if the prong widens
//     behind its tip.
//   - ok, which is false if the peak is only a bump on the side of a higher peak.
func (k skyline) flank(peak, step int, limit float64) (last, ground int, ok bool) {
	// The peak ends where the profile has dropped prominence*limit below its top. The search for background continues
	// until it has dropped shank*limit.
	const prominence, shank = 3, 14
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

// addEnds finds the peaks in the part's outline k, and adds each to s.all as an end of the part. A fork, for example,
// has one end per prong.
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

// rayAt builds a scan line that crosses the part's outline at p, in the direction `way`. It returns false if the part
// does not clearly end at p. This happens, for example, where the template's border cuts through the part.
func (s *ends) rayAt(p, way complex128, limit float64) (r ray, ok bool) {
	const fine = 0.25 // step size in pixels
	grey := func(t float64) float64 { return atPoint(&s.template, p+times(way, t)) }
	var greys []float64
	for t := 1.0; t <= limit+1; t++ {
		greys = append(greys, grey(-t))
	}
	r.grey = vision.Quantile(greys, 0.5)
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
