package locate

import (
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// run is a horizontal line of pixels in row y, from column x1 up to but excluding column x2.
type run struct{ y, x1, x2 int }

// blob is a run-length encoded set of pixels, sorted by row and then by column. Its operations take time in proportion
// to the outline rather than to the area, which makes a blob faster than a bitmap in the path of a frame.
type blob []run

// components returns the 4-connected components of b, which it labels with a union-find structure.
func (b blob) components() (all []blob) {
	parent := make([]int, len(b))
	root := func(i int) int {
		for parent[i] != i {
			parent[i] = parent[parent[i]]
			i = parent[i]
		}
		return i
	}
	above := 0
	for i, r := range b {
		parent[i] = i
		for b[above].y < r.y-1 || b[above].y < r.y && b[above].x2 <= r.x1 {
			above++
		}
		for j := above; b[j].y < r.y && b[j].x1 < r.x2; j++ {
			p, q := root(i), root(j)
			parent[max(p, q)] = min(p, q)
		}
	}
	label := make([]int, len(b))
	for i, r := range b {
		if root(i) == i {
			label[i] = len(all)
			all = append(all, nil)
		}
		all[label[root(i)]] = append(all[label[root(i)]], r)
	}
	return all
}

// complement returns the pixels of the rectangle that are not in b. The rectangle must contain b.
func (b blob) complement(within image.Rectangle) (out blob) {
	for y := within.Min.Y; y < within.Max.Y; y++ {
		x := within.Min.X
		for ; len(b) > 0 && b[0].y == y; b = b[1:] {
			if b[0].x1 > x {
				out = append(out, run{y, x, b[0].x1})
			}
			x = b[0].x2
		}
		if x < within.Max.X {
			out = append(out, run{y, x, within.Max.X})
		}
	}
	return out
}

// filled returns b with its holes filled.
func (b blob) filled() blob {
	around := b.bounds().Inset(-1)
	return b.complement(around).components()[0].complement(around)
}

func (b blob) bounds() (box image.Rectangle) {
	for _, r := range b {
		box = box.Union(image.Rect(r.x1, r.y, r.x2, r.y+1))
	}
	return box
}

func (b blob) area() (pixels float64) {
	for _, r := range b {
		pixels += float64(r.x2 - r.x1)
	}
	return pixels
}

func (b blob) has(x, y int) bool {
	_, found := slices.BinarySearchFunc(b, x, func(r run, x int) int {
		if r.y != y {
			return r.y - y
		}
		return min(max(x, r.x1), r.x2-1) - x
	})
	return found
}

// centroid returns the centre of gravity of b, multiplied by scale.
func (b blob) centroid(scale float64) (c inspection.Point) {
	weight := scale / b.area()
	for _, r := range b {
		c.X += weight * float64(r.x2-r.x1) * float64(r.x1+r.x2) / 2
		c.Y += weight * float64(r.x2-r.x1) * (float64(r.y) + 0.5)
	}
	return c
}

// principalAxis describes the ellipse that has the same second moments as b. It returns the angle of the major axis,
// from -π/2 to π/2, and the ratio of the major axis to the minor axis.
func (b blob) principalAxis() (angle, elongation float64) {
	c := b.centroid(1)
	var xx, xy, yy float64
	for _, r := range b {
		n := float64(r.x2 - r.x1)
		x := float64(r.x1+r.x2)/2 - c.X
		y := float64(r.y) + 0.5 - c.Y
		xx += n * (x*x + n*n/12)
		xy += n * x * y
		yy += n * (y*y + 1.0/12)
	}
	difference := math.Hypot(xx-yy, 2*xy)
	return math.Atan2(2*xy, xx-yy) / 2, math.Sqrt((xx + yy + difference) / (xx + yy - difference))
}

// runEnds returns the two ends of each run, multiplied by scale. All of these points lie on the outline of b.
func (b blob) runEnds(scale float64) []inspection.Point {
	points := make([]inspection.Point, 0, 2*len(b))
	for _, r := range b {
		y := (float64(r.y) + 0.5) * scale
		points = append(points,
			inspection.Point{X: float64(r.x1) * scale, Y: y}, inspection.Point{X: float64(r.x2) * scale, Y: y})
	}
	return points
}

// diameter returns the largest distance between two of the points, which is known as the maximum Feret diameter.
func diameter(points []inspection.Point) (length float64) {
	hull := inspection.ConvexHull(slices.Clone(points))
	for i, p := range hull {
		for _, q := range hull[:i] {
			length = max(length, distance(p, q))
		}
	}
	return length
}
