package vision

import (
	"image"
	"math"
	"slices"
)

// Union returns the pixels that are in any of the regions. The runs of the arguments may be in any order.
func Union(regions ...Region) Region {
	runs := sortedRuns(regions)
	out := runs[:0]
	for _, r := range runs {
		if last := len(out) - 1; last >= 0 && out[last].Y == r.Y && r.X1 <= out[last].X2 {
			out[last].X2 = max(out[last].X2, r.X2)
		} else {
			out = append(out, r)
		}
	}
	return out
}

// sortedRuns returns the runs of all regions, ordered by row and then by column. It orders the rows by counting sort.
func sortedRuns(regions []Region) Region {
	top, bottom, count := math.MaxInt, math.MinInt, 0
	for _, region := range regions {
		count += len(region)
		for _, r := range region {
			top = min(top, r.Y)
			bottom = max(bottom, r.Y)
		}
	}
	if count == 0 {
		return nil
	}
	next := make([]int, bottom-top+2) // next[y-top] is where the next run of row y belongs.
	for _, region := range regions {
		for _, r := range region {
			next[r.Y-top+1]++
		}
	}
	for i := 1; i < len(next); i++ {
		next[i] += next[i-1]
	}
	runs := make(Region, count)
	for _, region := range regions {
		for _, r := range region {
			runs[next[r.Y-top]] = r
			next[r.Y-top]++
		}
	}
	start := 0
	for _, end := range next {
		if end-start > 1 {
			slices.SortFunc(runs[start:end], func(a, b Run) int { return a.X1 - b.X1 })
		}
		start = end
	}
	return runs
}

// from returns b without the runs that end before the pixel (x, y). It uses exponential search, because the wanted run
// is usually one of the first.
func (b Region) from(x, y int) Region {
	for step := 1; step > 0; {
		if step <= len(b) && (b[step-1].Y < y || b[step-1].Y == y && b[step-1].X2 <= x) {
			b = b[step:]
			step *= 2
		} else {
			step /= 2
		}
	}
	return b
}

// Intersection returns the pixels that are in both regions. It is fastest if b is the smaller region.
func (b Region) Intersection(other Region) (out Region) {
	for _, r := range b {
		other = other.from(r.X1, r.Y)
		for _, o := range other {
			if o.Y > r.Y || o.X1 >= r.X2 {
				break
			}
			out = append(out, Run{r.Y, max(r.X1, o.X1), min(r.X2, o.X2)})
		}
	}
	return out
}

// Difference returns the pixels of b that are not in other.
func (b Region) Difference(other Region) (out Region) {
	for _, r := range b {
		other = other.from(r.X1, r.Y)
		for _, o := range other {
			if o.Y > r.Y || o.X1 >= r.X2 {
				break
			}
			if o.X1 > r.X1 {
				out = append(out, Run{r.Y, r.X1, o.X1})
			}
			r.X1 = o.X2
		}
		if r.X1 < r.X2 {
			out = append(out, r)
		}
	}
	return out
}

// Erode gives the same pixels as Bitmap.Erode, for a region within an image of the given size.
func (b Region) Erode(radius float64, size image.Point) (out Region) {
	out = slices.Grow(out, len(b))
	rows := make([]Region, size.Y)
	for y := range rows {
		below := b.from(0, y+1)
		rows[y] = b[:len(b)-len(below)]
		b = below
	}
	// halfWidths[dy] is how far the disc reaches to either side, dy rows from its centre.
	halfWidths := make([]int, min(int(radius), size.Y)+1)
	for dy := range halfWidths {
		halfWidths[dy] = int(math.Sqrt(radius*radius - float64(dy*dy)))
	}
	var kept, spare Region
	for y, row := range rows {
		// The disc's widest row comes first, because it removes most of a texture at once.
		kept = appendCovered(kept[:0], Region{{y, 0, size.X}}, row, halfWidths[0], size.X)
		for dy := len(halfWidths) - 1; dy > 0 && len(kept) > 0; dy-- {
			for _, other := range [...]int{y - dy, y + dy} {
				if other >= 0 && other < size.Y {
					spare = appendCovered(spare[:0], kept, rows[other], halfWidths[dy], size.X)
					kept, spare = spare, kept
				}
			}
		}
		out = append(out, kept...)
	}
	return out
}

// appendCovered appends those pixels of the runs whose columns are covered by `row`, with a margin to both sides. No
// margin is needed at the borders of the image, which has the given width.
func appendCovered(out, runs, row Region, margin, width int) Region {
	for _, r := range runs {
		if len(row) > 0 && row[0].X2 <= r.X1 {
			row = row.from(r.X1, row[0].Y)
		}
		for _, o := range row {
			if o.X1 >= r.X2 {
				break
			}
			if o.X1 > 0 {
				o.X1 += margin
			}
			if o.X2 < width {
				o.X2 -= margin
			}
			if both := (Run{r.Y, max(r.X1, o.X1), min(r.X2, o.X2)}); both.X1 < both.X2 {
				out = append(out, both)
			}
		}
	}
	return out
}

// Dilate gives the same pixels as Bitmap.Dilate, for a region within an image of the given size.
func (b Region) Dilate(radius float64, size image.Point) Region {
	if len(b) == 0 {
		return nil
	}
	whole := image.Rectangle{Max: size}
	return b.Complement(whole).Erode(radius, size).Complement(whole)
}

// Close returns the morphological closing of b, which fills gaps that are up to 2*radius pixels wide.
func (b Region) Close(radius float64, size image.Point) Region {
	return b.Dilate(radius, size).Erode(radius, size)
}

// Depths returns a row-major image of the given size, with each pixel's distance to the nearest pixel that is outside b
// or on the image's border. The distances are those of Bitmap.DistanceTransform, but only b's pixels are visited.
func (b Region) Depths(size image.Point) []float32 {
	w := size.X
	depths := make([]float32, w*size.Y)
	inner := b.Intersection(Region{}.Complement(image.Rectangle{Max: size}.Inset(1)))
	Paint(depths, w, inner, math.MaxFloat32/2)
	sweep := func(at, n, step int) {
		var last float32
		for range n {
			before := at - step*w
			diagonal := lesser(depths[before-1], depths[before+1])
			last = lesser(last+1, lesser(depths[at], lesser(depths[before]+1, diagonal+math.Sqrt2)))
			depths[at] = last
			at += step
		}
	}
	for _, r := range inner {
		sweep(r.Y*w+r.X1, r.X2-r.X1, 1)
	}
	for _, r := range slices.Backward(inner) {
		sweep(r.Y*w+r.X2-1, r.X2-r.X1, -1)
	}
	return depths
}

// lesser is faster than the built-in min, which must handle NaN.
func lesser(a, b float32) float32 {
	if a < b {
		return a
	}
	return b
}

// Select returns the pixels of b whose grey level is accepted. The image's first pixel has the coordinates (0, 0).
func (b Region) Select(im *image.Gray, accepts func(grey uint8) bool) (out Region) {
	var accepted, refused [256]uint8
	for v := range accepted {
		if accepts(uint8(v)) {
			accepted[v] = 1
		} else {
			refused[v] = 1
		}
	}
	for _, r := range b {
		row := im.Pix[r.Y*im.Stride:][:r.X2]
		for x := r.X1; x < r.X2; {
			start := x + leading(row[x:], &accepted)
			if x = start + leading(row[start:], &refused); x > start {
				out = append(out, Run{r.Y, start, x})
			}
		}
	}
	return out
}

// leading returns how many pixels at the start of a row have the entry 0 in the table.
func leading(row []uint8, table *[256]uint8) (n int) {
	for ; n+8 <= len(row); n += 8 {
		p := row[n : n+8]
		if table[p[0]]|table[p[1]]|table[p[2]]|table[p[3]]|table[p[4]]|table[p[5]]|table[p[6]]|table[p[7]] != 0 {
			break
		}
	}
	for n < len(row) && table[row[n]] == 0 {
		n++
	}
	return n
}

// Histogram counts the grey levels of b's pixels. The image's first pixel has the coordinates (0, 0).
func (b Region) Histogram(im *image.Gray) *Histogram {
	// Neighbours often have the same grey level. With several counters, they need not wait for each other.
	var counts [4][256]uint32
	for _, r := range b {
		for i, v := range im.Pix[r.Y*im.Stride:][r.X1:r.X2] {
			counts[i&3][v]++
		}
	}
	var h Histogram
	for v := range h {
		h[v] = float64(counts[0][v] + counts[1][v] + counts[2][v] + counts[3][v])
	}
	return &h
}
