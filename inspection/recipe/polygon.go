package recipe

import "github.com/assay-vision/assay/inspection"

// maxCoordinate bounds a polygon's coordinates, in pixels, so that cross products keep a reliable sign in float64.
const maxCoordinate = 1 << 20

// maxPoints bounds a polygon's vertices, because the self-intersection test is quadratic.
const maxPoints = 1000

// PolygonProblem says why a polygon is invalid, or returns "" if it has an area and does not intersect itself. ps must
// have at least three points.
//
// Only non-adjacent edges are compared. That is enough, because an edge that doubles back along its neighbour also
// makes two non-adjacent edges touch.
func PolygonProblem(ps []inspection.Point) string {
	n := len(ps)
	for i := range n {
		if ps[i] == ps[(i+1)%n] {
			return "the same point appears twice in a row"
		}
	}
	if area(ps) == 0 {
		return "it has no area"
	}
	for i := range n {
		a, b := ps[i], ps[(i+1)%n]
		for j := i + 2; j < n; j++ {
			if i == 0 && j == n-1 {
				continue // the first and last edges are adjacent
			}
			if segmentsIntersect(a, b, ps[j], ps[(j+1)%n]) {
				return "its edges cross or touch each other"
			}
		}
	}
	return ""
}

// area is the signed area by the shoelace formula.
func area(ps []inspection.Point) (sum float64) {
	for i, p := range ps {
		q := ps[(i+1)%len(ps)]
		sum += p.X*q.Y - q.X*p.Y
	}
	return sum / 2
}

// cross returns the cross product (b-a) x (c-a). Its sign is the orientation of the three points; 0 is collinear.
func cross(a, b, c inspection.Point) float64 {
	return (b.X-a.X)*(c.Y-a.Y) - (b.Y-a.Y)*(c.X-a.X)
}

// segmentsIntersect reports whether ab and cd share a point, by a bounding-box test and orientation tests.
func segmentsIntersect(a, b, c, d inspection.Point) bool {
	apartInX := max(a.X, b.X) < min(c.X, d.X) || max(c.X, d.X) < min(a.X, b.X)
	apartInY := max(a.Y, b.Y) < min(c.Y, d.Y) || max(c.Y, d.Y) < min(a.Y, b.Y)
	if apartInX || apartInY {
		return false
	}
	return !sameSide(cross(a, b, c), cross(a, b, d)) && !sameSide(cross(c, d, a), cross(c, d, b))
}

func sameSide(s, t float64) bool { return s > 0 && t > 0 || s < 0 && t < 0 }
