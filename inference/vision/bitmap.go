package vision

import (
	"image"
	"iter"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// BitmapOf returns a bitmap of w x h pixels, in which the pixel with index i is set if isSet(i) is true.
func BitmapOf(w, h int, isSet func(i int) bool) Bitmap {
	b := NewBitmap(w, h)
	for i := range b.Set {
		b.Set[i] = isSet(i)
	}
	return b
}

// Only returns a bitmap of b's size in which only the pixels with the given indices are set.
func (b Bitmap) Only(pixels []int) Bitmap {
	out := NewBitmap(b.W, b.H)
	out.Fill(pixels)
	return out
}

// Union returns the pixels that are in b or in other, which must have the same size.
func (b Bitmap) Union(other Bitmap) Bitmap {
	return BitmapOf(b.W, b.H, func(i int) bool { return b.Set[i] || other.Set[i] })
}

// FillAreas adds the pixels inside the areas to the bitmap. The areas are first scaled down by the factor `cell`.
func (b Bitmap) FillAreas(areas []inspection.Area, cell float64) {
	for _, a := range areas {
		for span := range shrunk(a, cell).Spans(image.Rect(0, 0, b.W, b.H)) {
			for x := span.Min.X; x < span.Max.X; x++ {
				b.Set[span.Min.Y*b.W+x] = true
			}
		}
	}
}

// CloseAndFill returns a copy of b with all holes filled, and with gaps of up to 2*radius pixels bridged.
func (b Bitmap) CloseAndFill(radius float64) Bitmap { return b.Dilate(radius).FillUp().Erode(radius) }

// Neighbours returns the indices of a pixel's four neighbours. A neighbour outside the image is replaced by the pixel
// itself.
func (b Bitmap) Neighbours(i int) [4]int {
	x := i % b.W
	lastRow := len(b.Set) - b.W
	return [4]int{i - min(x, 1), i + min(b.W-1-x, 1), max(i-b.W, x), min(i+b.W, lastRow+x)}
}

// FloodFill does a flood fill from the pixel with index `start`, moving horizontally and vertically. It returns the
// pixels reached and marks them in `seen`. Pixels that are already marked are skipped.
func (b Bitmap) FloodFill(start int, seen []bool) []int {
	if !b.Set[start] || seen[start] {
		return nil
	}
	return b.flood(nil, start, seen)
}

func (b Bitmap) flood(buffer []int, start int, seen []bool) []int {
	seen[start] = true
	pixels := append(buffer[:0], start)
	for next := 0; next < len(pixels); next++ {
		for _, i := range b.Neighbours(pixels[next]) {
			if !seen[i] && b.Set[i] {
				seen[i] = true
				pixels = append(pixels, i)
			}
		}
	}
	return pixels
}

// Blobs yields the pixel indices of each 4-connected component, from the top down. The yielded slice is reused.
func (b Bitmap) Blobs() iter.Seq[[]int] {
	return func(yield func([]int) bool) {
		seen := make([]bool, len(b.Set))
		var pixels []int
		for i, isSet := range b.Set {
			if !isSet || seen[i] {
				continue
			}
			if pixels = b.flood(pixels, i, seen); !yield(pixels) {
				return
			}
		}
	}
}

// Region returns the pixels that are set, as runs.
func (b Bitmap) Region() (r Region) {
	for y := range b.H {
		for x := 0; x < b.W; x++ {
			start := x
			for x < b.W && b.Set[y*b.W+x] {
				x++
			}
			if x > start {
				r = append(r, Run{y, start, x})
			}
		}
	}
	return r
}

// Headings are east, south, west and north: each is a right turn from the one before.
var Headings = [4]image.Point{{X: 1}, {Y: 1}, {X: -1}, {Y: -1}}

// Components returns the pixel indices of each connected component, largest component first. Each list starts with the
// leftmost pixel of the component's top row.
func (b Bitmap) Components() [][]int {
	var pieces [][]int
	for pixels := range b.Blobs() {
		pieces = append(pieces, slices.Clone(pixels))
	}
	slices.SortStableFunc(pieces, func(a, b []int) int { return len(b) - len(a) })
	return pieces
}

// Contour traces the boundary of a connected component clockwise, and returns it as a polygon. The argument `first`
// must be the leftmost pixel of the component's top row.
func (b Bitmap) Contour(first int) []inspection.Point {
	return traceContour(image.Pt(first%b.W, first/b.W), b.Has)
}

func traceContour(start image.Point, has func(x, y int) bool) []inspection.Point {
	// The trace walks along the lines between pixels. rightOf[heading] is the offset from the current position to the
	// pixel ahead on the right.
	rightOf := [4]image.Point{{}, {X: -1}, {X: -1, Y: -1}, {Y: -1}}
	var corners []inspection.Point
	for at, heading := start, 0; ; {
		corners = append(corners, inspection.Point{X: float64(at.X), Y: float64(at.Y)})
		if at = at.Add(Headings[heading]); at == start {
			return corners
		}
		right := at.Add(rightOf[heading])
		left := at.Add(rightOf[(heading+3)%4])
		switch {
		case !has(right.X, right.Y):
			heading = (heading + 1) % 4
		case has(left.X, left.Y):
			heading = (heading + 3) % 4
		}
	}
}

// Border returns the indices of the outermost pixels of an image.
func Border(w, h int) []int {
	var border []int
	for x := range w {
		border = append(border, x, (h-1)*w+x)
	}
	for y := 1; y < h-1; y++ {
		border = append(border, y*w, y*w+w-1)
	}
	return border
}

func shrunk(a inspection.Area, factor float64) inspection.Area {
	shrink := func(p inspection.Point) inspection.Point { return inspection.Point{X: p.X / factor, Y: p.Y / factor} }
	return inspection.Area{Polygon: inspection.Polygon(a.Polygon).Map(shrink)}
}
