package locate

import (
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// simplify approximates a polygon with fewer corners, staying within about `tolerance` pixels. The corners have integer
// coordinates. Recipes do not allow self-intersecting polygons, so such a result is replaced by the convex hull.
func simplify(polygon []inspection.Point, tolerance float64) []inspection.Point {
	ring := make([]inspection.Point, len(polygon), len(polygon)+1)
	for i, p := range polygon {
		ring[i] = inspection.Point{X: math.Round(p.X), Y: math.Round(p.Y)}
	}
	ring = append(ring, ring[0])
	if out := vision.Simplify(ring, tolerance); len(out) >= 3 && recipe.PolygonProblem(out) == "" {
		return out
	}
	return inspection.ConvexHull(ring)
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

// valuesOf returns the result of a function for each item.
func valuesOf[T, V any](items []T, of func(T) V) []V {
	values := make([]V, len(items))
	for i, item := range items {
		values[i] = of(item)
	}
	return values
}

// countFunc returns how many of the values pass the test.
func countFunc[T any](values []T, test func(T) bool) (n int) {
	for _, v := range values {
		if test(v) {
			n++
		}
	}
	return n
}

func anyContains(areas []inspection.Area, p inspection.Point) bool {
	return slices.ContainsFunc(areas, func(a inspection.Area) bool { return a.Contains(p) })
}
