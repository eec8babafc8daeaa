package inspection

import "math"

// finite reports whether every number is neither NaN nor infinite.
func finite(xs ...float64) bool {
	for _, x := range xs {
		if math.IsNaN(x) || math.IsInf(x, 0) {
			return false
		}
	}
	return true
}

// encloses reports whether inner is entirely inside b, edges included.
func (b Box) encloses(inner Box) bool {
	return b.X1 <= inner.X1 && b.Y1 <= inner.Y1 && inner.X2 <= b.X2 && inner.Y2 <= b.Y2
}

// intersect returns the area that two boxes share. If there is none, the width or the height is not positive.
func (b Box) intersect(o Box) Box {
	return Box{X1: max(b.X1, o.X1), Y1: max(b.Y1, o.Y1), X2: min(b.X2, o.X2), Y2: min(b.Y2, o.Y2)}
}

// centre returns a box without area at the centre of b.
func (b Box) centre() Box {
	x := (b.X1 + b.X2) / 2
	y := (b.Y1 + b.Y2) / 2
	return Box{X1: x, Y1: y, X2: x, Y2: y}
}

// applies reports whether the region is used for images of the given view.
func (g Region) applies(view string) bool { return g.View == "" || g.View == view }

// covers reports whether the box is entirely inside the region's polygon, edges included. The polygon may be concave,
// but must not cross itself. A box without area never counts as covered, so that an excluded region cannot hide such a
// defect.
//
// If no polygon edge crosses the box's interior, the box is entirely inside or entirely outside. It is then enough to
// test the box's centre.
func (g Region) covers(b Box) bool {
	if b.W() <= 0 || b.H() <= 0 {
		return false
	}
	for i := range g.Polygon {
		if p, q := g.edge(i); intersectsInterior(p, q, b) {
			return false
		}
	}
	return g.contains(Point{X: b.X1 + b.W()/2, Y: b.Y1 + b.H()/2})
}

// touches reports whether box and polygon share at least one point, edges included.
func (g Region) touches(b Box) bool {
	for i := range g.Polygon {
		if p, q := g.edge(i); intersectsBox(p, q, b) {
			return true
		}
	}
	// No edge of the polygon meets the box, so the box is entirely inside or entirely outside it. Testing one corner is
	// enough.
	return g.contains(Point{X: b.X1, Y: b.Y1})
}

// enters reports whether the box overlaps the region's polygon. Touching at an edge is not enough.
func (g Region) enters(b Box) bool {
	for i := range g.Polygon {
		if p, q := g.edge(i); intersectsInterior(p, q, b) {
			return true
		}
	}
	return g.covers(b)
}

func (g Region) edge(i int) (p, q Point) {
	return g.Polygon[i], g.Polygon[(i+1)%len(g.Polygon)]
}

// contains is the ray-casting (even-odd) point-in-polygon test. The result is undefined for a point on an edge, so
// callers test the edges first.
func (g Region) contains(p Point) bool {
	inside := false
	for i := range g.Polygon {
		a, b := g.edge(i)
		if (a.Y > p.Y) == (b.Y > p.Y) {
			continue
		}
		if side := cross(a, b, p); side != 0 && (side > 0) == (b.Y > a.Y) {
			inside = !inside
		}
	}
	return inside
}

// cross returns the cross product (b-a) x (p-a). Its sign is the side of the line ab that p is on; 0 is on the line.
func cross(a, b, p Point) float64 { return (b.X-a.X)*(p.Y-a.Y) - (b.Y-a.Y)*(p.X-a.X) }

// intersectsInterior reports whether the segment pq has a point strictly inside the box. It is a separating-axis test
// over x, y and the segment's normal, which needs no division.
func intersectsInterior(p, q Point, b Box) bool {
	if max(p.X, q.X) <= b.X1 || min(p.X, q.X) >= b.X2 || max(p.Y, q.Y) <= b.Y1 || min(p.Y, q.Y) >= b.Y2 {
		return false
	}
	lo, hi := crossRange(p, q, b)
	return lo < 0 && hi > 0
}

// intersectsBox is like intersectsInterior, but includes the box's edges.
func intersectsBox(p, q Point, b Box) bool {
	if max(p.X, q.X) < b.X1 || min(p.X, q.X) > b.X2 || max(p.Y, q.Y) < b.Y1 || min(p.Y, q.Y) > b.Y2 {
		return false
	}
	lo, hi := crossRange(p, q, b)
	return lo <= 0 && hi >= 0
}

// crossRange returns the lowest and highest value of cross(p, q, corner) over the four corners of b.
func crossRange(p, q Point, b Box) (lo, hi float64) {
	lo, hi = math.Inf(1), math.Inf(-1)
	for _, c := range [...]Point{{b.X1, b.Y1}, {b.X2, b.Y1}, {b.X2, b.Y2}, {b.X1, b.Y2}} {
		s := cross(p, q, c)
		lo, hi = min(lo, s), max(hi, s)
	}
	return lo, hi
}

// toTemplate converts b from frame coordinates to template coordinates, in which the recipe's regions are defined. It
// returns b unchanged if the frame was not aligned with a template.
//
// If the alignment is only a shift, the shift is rounded to whole pixels, as it was for the model's input. The box is
// then clamped to the template, so that a defect across the border falls in the region at that border.
func (f *ImageFacts) toTemplate(b Box) Box {
	if f != nil && f.Pose != nil {
		return f.Pose.BoxToTemplate(b)
	}
	if f == nil || !f.Aligned || !finite(f.ShiftX, f.ShiftY) {
		return b
	}
	b.X1, b.X2 = unshift(b.X1, b.X2, f.ShiftX, f.Width)
	b.Y1, b.Y2 = unshift(b.Y1, b.Y2, f.ShiftY, f.Height)
	return b
}

// unshift undoes the measured shift along one axis and clamps the interval to [0, length]. See toTemplate.
func unshift(from, to, shift float64, length int) (float64, float64) {
	shift = math.Round(shift)
	if shift == 0 {
		return from, to
	}
	end := float64(length)
	return min(max(from-shift, 0), end-1), min(max(to-shift, 1), end)
}

// toFrame converts a point from the coordinates of the recipe's regions to frame coordinates.
func (f *ImageFacts) toFrame(p Point) Point {
	if f.Pose != nil {
		return f.Pose.ToFrame(p)
	}
	if f.Aligned && finite(f.ShiftX, f.ShiftY) {
		return Point{X: p.X + math.Round(f.ShiftX), Y: p.Y + math.Round(f.ShiftY)}
	}
	return p
}
