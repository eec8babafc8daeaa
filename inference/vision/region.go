package vision

import (
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// Run is a horizontal line of pixels in row Y, from column X1 up to but excluding column X2.
type Run struct{ Y, X1, X2 int }

// Region is a run-length encoded set of pixels, sorted by row and then by column. Its operations take time in proportion
// to the outline rather than to the area, which makes a Region faster than a Bitmap in the path of a frame.
type Region []Run

// Threshold returns the pixels whose value exceeds the threshold.
func Threshold(im *image.Gray, threshold uint8) (b Region) {
	for y := range im.Rect.Dy() {
		row := im.Pix[y*im.Stride:][:im.Rect.Dx()]
		for x := 0; x < len(row); x++ {
			start := x
			for x < len(row) && row[x] > threshold {
				x++
			}
			if x > start {
				b = append(b, Run{y + im.Rect.Min.Y, start + im.Rect.Min.X, x + im.Rect.Min.X})
			}
		}
	}
	return b
}

// Components returns the 4-connected components of b, from the top down.
func (b Region) Components() []Region { return b.components(0) }

// Components8 is like Components, but also connects pixels that touch only at a corner.
func (b Region) Components8() []Region { return b.components(1) }

// components labels the runs with a union-find structure. Runs in adjacent rows are connected if they overlap after one
// of them has been extended by `reach` pixels at both ends.
func (b Region) components(reach int) (all []Region) {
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
		for b[above].Y < r.Y-1 || b[above].Y < r.Y && b[above].X2 <= r.X1-reach {
			above++
		}
		for j := above; b[j].Y < r.Y && b[j].X1 < r.X2+reach; j++ {
			p, q := root(i), root(j)
			parent[max(p, q)] = min(p, q)
		}
	}
	label := make([]int, len(b))
	var sizes []int
	for i := range b {
		if first := root(i); first == i {
			label[i] = len(sizes)
			sizes = append(sizes, 0)
		} else {
			label[i] = label[first]
		}
		sizes[label[i]]++
	}
	runs := make(Region, len(b))
	all = slices.Grow(all, len(sizes))
	for _, size := range sizes {
		all = append(all, runs[:0:size])
		runs = runs[size:]
	}
	for i, r := range b {
		all[label[i]] = append(all[label[i]], r)
	}
	return all
}

// Paint sets the pixels of a region to a value, in a row-major image that is w pixels wide.
func Paint[T any](pixels []T, w int, region Region, value T) {
	for _, r := range region {
		for x := r.X1; x < r.X2; x++ {
			pixels[r.Y*w+x] = value
		}
	}
}

// Complement returns the pixels of the rectangle that are not in b. The rectangle must contain b.
func (b Region) Complement(within image.Rectangle) (out Region) {
	out = slices.Grow(out, len(b)+max(within.Dy(), 0))
	for y := within.Min.Y; y < within.Max.Y; y++ {
		x := within.Min.X
		for ; len(b) > 0 && b[0].Y == y; b = b[1:] {
			if b[0].X1 > x {
				out = append(out, Run{y, x, b[0].X1})
			}
			x = b[0].X2
		}
		if x < within.Max.X {
			out = append(out, Run{y, x, within.Max.X})
		}
	}
	return out
}

// FillUp returns b with its holes filled.
func (b Region) FillUp() Region {
	if len(b) == 0 {
		return nil
	}
	around := b.Bounds().Inset(-1)
	return b.Complement(around).Components()[0].Complement(around)
}

// Bounds returns the bounding rectangle.
func (b Region) Bounds() (box image.Rectangle) {
	for _, r := range b {
		box = box.Union(image.Rect(r.X1, r.Y, r.X2, r.Y+1))
	}
	return box
}

// Area returns the number of pixels.
func (b Region) Area() (pixels float64) {
	for _, r := range b {
		pixels += float64(r.X2 - r.X1)
	}
	return pixels
}

// Has reports whether a pixel is in the region.
func (b Region) Has(x, y int) bool {
	_, found := slices.BinarySearchFunc(b, x, func(r Run, x int) int {
		if r.Y != y {
			return r.Y - y
		}
		return min(max(x, r.X1), r.X2-1) - x
	})
	return found
}

// Centroid returns the centre of gravity of b, multiplied by scale.
func (b Region) Centroid(scale float64) (c inspection.Point) {
	weight := scale / b.Area()
	for _, r := range b {
		c.X += weight * float64(r.X2-r.X1) * float64(r.X1+r.X2) / 2
		c.Y += weight * float64(r.X2-r.X1) * (float64(r.Y) + 0.5)
	}
	return c
}

// EllipticAxis describes the ellipse that has the same second moments as b. It returns the angle of the major axis,
// from -π/2 to π/2, and the ratio of the major axis to the minor axis.
func (b Region) EllipticAxis() (angle, elongation float64) {
	c := b.Centroid(1)
	var xx, xy, yy float64
	for _, r := range b {
		n := float64(r.X2 - r.X1)
		x := float64(r.X1+r.X2)/2 - c.X
		y := float64(r.Y) + 0.5 - c.Y
		xx += n * (x*x + n*n/12)
		xy += n * x * y
		yy += n * (y*y + 1.0/12)
	}
	difference := math.Hypot(xx-yy, 2*xy)
	return math.Atan2(2*xy, xx-yy) / 2, math.Sqrt((xx + yy + difference) / (xx + yy - difference))
}

// RunEnds returns the two ends of each run, multiplied by scale. All of these points lie on the outline of b.
func (b Region) RunEnds(scale float64) []inspection.Point {
	points := make([]inspection.Point, 0, 2*len(b))
	for _, r := range b {
		y := (float64(r.Y) + 0.5) * scale
		points = append(points,
			inspection.Point{X: float64(r.X1) * scale, Y: y}, inspection.Point{X: float64(r.X2) * scale, Y: y})
	}
	return points
}

// Diameter returns the largest distance between two of the points, which is known as the maximum Feret diameter.
func Diameter(points []inspection.Point) (length float64) {
	hull := inspection.ConvexHull(points)
	for i, p := range hull {
		for _, q := range hull[:i] {
			length = max(length, math.Hypot(p.X-q.X, p.Y-q.Y))
		}
	}
	return length
}
