package locate

import (
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// side tells on which side of the line from a to b the point p lies. It returns the cross product (b-a) x (p-a), which
// is positive on the right when y points down.
func side(a, b, p inspection.Point) float64 { return (b.X-a.X)*(p.Y-a.Y) - (b.Y-a.Y)*(p.X-a.X) }

// simplify approximates a polygon with fewer corners, staying within about `tolerance` pixels. The corners have integer
// coordinates. Recipes do not allow self-intersecting polygons, so such a result is replaced by the convex hull.
func simplify(polygon []inspection.Point, tolerance float64) []inspection.Point {
	ring := make([]inspection.Point, len(polygon), len(polygon)+1)
	for i, p := range polygon {
		ring[i] = inspection.Point{X: math.Round(p.X), Y: math.Round(p.Y)}
	}
	ring = append(ring, ring[0])
	half := len(ring) / 2
	if out := append(thin(ring[:half+1], tolerance), thin(ring[half:], tolerance)...); isSimple(out) {
		return out
	}
	return inspection.ConvexHull(ring)
}

// thin simplifies a line with the Ramer-Douglas-Peucker algorithm. The result omits the line's last point.
func thin(line []inspection.Point, tolerance float64) []inspection.Point {
	first := line[0]
	last := line[len(line)-1]
	furthest := 0
	limit := tolerance * distance(first, last)
	for i, p := range line {
		if d := math.Abs(side(first, last, p)); d > limit {
			furthest = i
			limit = d
		}
	}
	if furthest == 0 {
		return []inspection.Point{first}
	}
	return append(thin(line[:furthest+1], tolerance), thin(line[furthest:], tolerance)...)
}

// isSimple reports whether a polygon is non-degenerate and does not intersect itself.
func isSimple(polygon []inspection.Point) bool {
	n := len(polygon)
	for i, a := range polygon {
		b := polygon[(i+1)%n]
		if side(a, b, polygon[(i+2)%n]) == 0 {
			return false
		}
		for j := i + 2; j < n && (j+1)%n != i; j++ {
			c := polygon[j]
			d := polygon[(j+1)%n]
			if side(a, b, c)*side(a, b, d) <= 0 && side(c, d, a)*side(c, d, b) <= 0 && !apartOnALine(a, b, c, d) {
				return false
			}
		}
	}
	return true
}

// apartOnALine reports whether the boxes around the segments ab and cd are disjoint.
func apartOnALine(a, b, c, d inspection.Point) bool {
	return max(a.X, b.X) < min(c.X, d.X) || max(c.X, d.X) < min(a.X, b.X) ||
		max(a.Y, b.Y) < min(c.Y, d.Y) || max(c.Y, d.Y) < min(a.Y, b.Y)
}

// mapped returns a copy of the area with the function `to` applied to each corner.
func mapped(a inspection.Area, to func(inspection.Point) inspection.Point) inspection.Area {
	return inspection.Area{Template: a.Template, Polygon: inspection.Polygon(a.Polygon).Map(to)}
}

// then composes two transforms. The result applies `inner` first and `outer` second.
func then(inner, outer inspection.Pose) inspection.Pose {
	origin := outer.ToFrame(inspection.Point{X: inner.X, Y: inner.Y})
	return inspection.Pose{X: origin.X, Y: origin.Y, Angle: inner.Angle + outer.Angle}
}

// turnAbout returns a transform that rotates about `centre`. The angle is in degrees.
func turnAbout(centre inspection.Point, angle float64) inspection.Pose {
	turned := inspection.Pose{Angle: angle}.ToFrame(centre)
	return inspection.Pose{X: centre.X - turned.X, Y: centre.Y - turned.Y, Angle: angle}
}

func grown(b inspection.Box, by float64) inspection.Box {
	return inspection.Box{X1: b.X1 - by, Y1: b.Y1 - by, X2: b.X2 + by, Y2: b.Y2 + by}
}

// beyond returns how far p lies outside the box, horizontally or vertically, whichever is greater. The result is
// negative if p is inside.
func beyond(b inspection.Box, p inspection.Point) float64 {
	return max(b.X1-p.X, p.X-b.X2, b.Y1-p.Y, p.Y-b.Y2)
}

func scaled(r image.Rectangle, factor int) image.Rectangle {
	return image.Rectangle{Min: r.Min.Mul(factor), Max: r.Max.Mul(factor)}
}

// wholePixels returns the smallest rectangle of whole pixels around a box.
func wholePixels(b inspection.Box) image.Rectangle {
	return image.Rect(int(math.Floor(b.X1)), int(math.Floor(b.Y1)), int(math.Ceil(b.X2)), int(math.Ceil(b.Y2)))
}

func anyContains(areas []inspection.Area, p inspection.Point) bool {
	return slices.ContainsFunc(areas, func(a inspection.Area) bool { return a.Contains(p) })
}
