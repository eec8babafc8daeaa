package vision

import (
	"cmp"
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// Outline returns the outer boundary of b's largest component, for drawing. The polygon stays within about a pixel of
// that boundary, unless the boundary is longer than 2,048 pixels and is therefore sampled. b must not be empty.
func (b Region) Outline() []inspection.Point {
	const maxCorners = 2048
	largest := slices.MaxFunc(b.Components(), func(p, q Region) int { return cmp.Compare(p.Area(), q.Area()) })
	contour := traceContour(image.Pt(largest[0].X1, largest[0].Y), largest.Has)
	var samples []inspection.Point
	for piece := range slices.Chunk(contour, (len(contour)+maxCorners-1)/maxCorners) {
		samples = append(samples, piece[0])
	}
	if corners := Simplify(slices.Concat(samples, samples[:1]), 1); len(corners) >= 3 {
		return corners
	}
	return samples
}

// Simplify approximates a line with fewer corners, staying within about `tolerance` pixels. The result omits the line's
// last point, so a line that ends where it began gives a polygon. That polygon may intersect itself.
func Simplify(line []inspection.Point, tolerance float64) []inspection.Point {
	return thinHalves(line, len(line)/2, tolerance)
}

// thin simplifies a line with the Ramer-Douglas-Peucker algorithm. The result omits the line's last point.
func thin(line []inspection.Point, tolerance float64) []inspection.Point {
	first := line[0]
	last := line[len(line)-1]
	furthest := 0
	limit := tolerance * math.Hypot(last.X-first.X, last.Y-first.Y)
	for i, p := range line {
		if d := math.Abs((last.X-first.X)*(p.Y-first.Y) - (last.Y-first.Y)*(p.X-first.X)); d > limit {
			furthest = i
			limit = d
		}
	}
	if furthest == 0 {
		return []inspection.Point{first}
	}
	return thinHalves(line, furthest, tolerance)
}

func thinHalves(line []inspection.Point, split int, tolerance float64) []inspection.Point {
	return append(thin(line[:split+1], tolerance), thin(line[split:], tolerance)...)
}
