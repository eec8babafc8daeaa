package locate

import (
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// colour contains red, green and blue on a scale of 0 to 255. The channels of a grey pixel are equal.
type colour [3]int

// distance returns the largest difference in any channel.
func (c colour) distance(d colour) int {
	return max(c[0]-d[0], d[0]-c[0], c[1]-d[1], d[1]-c[1], c[2]-d[2], d[2]-c[2])
}

func (c colour) luma() int { return (lumaRed*c[0] + lumaGreen*c[1] + lumaBlue*c[2]) / 64 }

// differsInHue reports whether c is more than a brighter or darker version of d.
func (c colour) differsInHue(d colour) bool {
	floats := func(c colour) [3]float64 { return [3]float64{float64(c[0]), float64(c[1]), float64(c[2])} }
	return tintBetween(floats(c), floats(d)) > minTint
}

// medianColour returns the median of each channel. The slice must not be empty.
func medianColour(colours []colour) (median colour) {
	values := make([]int, len(colours))
	for k := range median {
		for i, c := range colours {
			values[i] = c[k]
		}
		slices.Sort(values)
		median[k] = values[len(values)/2]
	}
	return median
}

// cell returns the colour of a pixel at a level of the pyramid. The downscaled levels are grey, so the hue comes from
// four pixels of the full image. That is much faster than a colour pyramid.
func (p pyramid) cell(level, x, y int) colour {
	full := &p[0]
	if full.c == 1 {
		grey := int(p[level].pix[y*p[level].w+x])
		return colour{grey, grey, grey}
	}
	side := 1 << level
	right := side / 2 * 3
	upper := full.pix[3*((y*side+side/4)*full.w+x*side+side/4):]
	lower := upper[right*full.w:]
	mean := func(k int) int {
		return (int(upper[k]) + int(upper[right+k]) + int(lower[k]) + int(lower[right+k])) >> 2
	}
	r, g, b := mean(0), mean(1), mean(2)
	if !full.rgb {
		r, b = b, r
	}
	lift := 0
	if level > 0 {
		lift = int(p[level].pix[y*p[level].w+x]) - (lumaRed*r+lumaGreen*g+lumaBlue*b)>>6
	}
	return colour{r + lift, g + lift, b + lift}
}

// colourAt is like cell for a point in full-resolution coordinates. A point outside the image gets the colour of the
// nearest border.
func (p pyramid) colourAt(level int, at inspection.Point) colour {
	return p.cell(level, min(max(int(at.X)>>level, 0), p[level].w-1), min(max(int(at.Y)>>level, 0), p[level].h-1))
}

func (r *raster) bounds() image.Rectangle { return image.Rect(0, 0, r.w, r.h) }

func anyContains(areas []inspection.Area, p inspection.Point) bool {
	return slices.ContainsFunc(areas, func(a inspection.Area) bool { return a.Contains(p) })
}

// background models what a frame would show without the part: one colour, with a gradient and vignetting.
type background struct {
	frame    pyramid
	channels [3]shading
}

// fitBackground fits the background to a grid of samples by trimmed least squares, so that objects do not bias it. The
// fit starts from the frame's border if fromBorder is set, which is needed if the part may cover much of the frame.
func fitBackground(frame pyramid, level int, fixtures []inspection.Area, fromBorder bool) background {
	const side, rounds, leastLimit, safety = 16, 3, 8, 3
	b := background{frame: frame}
	var points []inspection.Point
	var colours, first []colour
	var trusted []bool
	for i := range side * side {
		x, y := i%side, i/side
		p := inspection.Point{X: float64(x*(frame[0].w-1)) / (side - 1), Y: float64(y*(frame[0].h-1)) / (side - 1)}
		if anyContains(fixtures, p) {
			continue
		}
		points = append(points, p)
		colours = append(colours, frame.colourAt(level, p))
		trusted = append(trusted, !fromBorder || x%(side-1) == 0 || y%(side-1) == 0)
		if trusted[len(trusted)-1] {
			first = append(first, colours[len(colours)-1])
		}
	}
	if len(first) < side {
		return fitBackground(frame, level, nil, fromBorder)
	}
	for k, v := range medianColour(first) {
		b.channels[k][0] = float64(v)
	}
	residuals := make([]int, len(points))
	for round := range rounds {
		var usual []int
		for i, p := range points {
			if residuals[i] = colours[i].distance(b.at(p)); trusted[i] {
				usual = append(usual, residuals[i])
			}
		}
		slices.Sort(usual)
		limit := max(leastLimit, safety*usual[len(usual)/2])
		for k := range b.channels {
			b.channels[k] = fitShading(func(yield func(shading, float64) bool) {
				for i, p := range points {
					if residuals[i] <= limit && (trusted[i] || round > 0) &&
						!yield(b.terms(p), float64(colours[i][k])) {
						return
					}
				}
			})
		}
	}
	return b
}

func (b *background) terms(p inspection.Point) shading { return shadingTerms(&b.frame[0], p.X, p.Y) }

// at returns the background's colour at a point of the frame.
func (b *background) at(p inspection.Point) (c colour) {
	terms := b.terms(p)
	for k := range c {
		c[k] = min(max(int(b.channels[k].at(terms)+0.5), 0), math.MaxUint8)
	}
	return c
}

// subtract returns how much each pixel of an area differs from the background. The area is in pixels of the given
// pyramid level. Pixels on fixtures get the value 0.
func (b *background) subtract(level int, area image.Rectangle, fixtures []inspection.Area) *image.Gray {
	out := image.NewGray(area)
	scale := scaleOf(level)
	// The background changes slowly, so it is evaluated only once for a stretch of pixels.
	stretch := max(b.frame[level].w/32, 1)
	for y := area.Min.Y; y < area.Max.Y; y++ {
		x := area.Min.X
		for pixels := range slices.Chunk(out.Pix[out.PixOffset(x, y):][:area.Dx()], stretch) {
			ground := b.at(inspection.Point{X: float64(x+len(pixels)/2) * scale, Y: float64(y) * scale})
			if r := &b.frame[level]; b.frame[0].c == 1 {
				for i, v := range r.pix[y*r.w+x:][:len(pixels)] {
					pixels[i] = uint8(max(int(v)-ground[0], ground[0]-int(v)))
				}
			} else {
				for i := range pixels {
					pixels[i] = uint8(min(b.frame.cell(level, x+i, y).distance(ground), math.MaxUint8))
				}
			}
			x += len(pixels)
		}
	}
	shrink := func(p inspection.Point) inspection.Point { return inspection.Point{X: p.X / scale, Y: p.Y / scale} }
	for _, a := range fixtures {
		for span := range mapped(a, shrink).Spans(area) {
			erase(out, span)
		}
	}
	return out
}

func erase(im *image.Gray, r image.Rectangle) {
	for y := r.Min.Y; y < r.Max.Y; y++ {
		clear(im.Pix[im.PixOffset(r.Min.X, y):][:r.Dx()])
	}
}

// above returns the pixels whose value exceeds the threshold.
func above(im *image.Gray, threshold uint8) (b blob) {
	for y := range im.Rect.Dy() {
		row := im.Pix[y*im.Stride:][:im.Rect.Dx()]
		for x := 0; x < len(row); x++ {
			start := x
			for x < len(row) && row[x] > threshold {
				x++
			}
			if x > start {
				b = append(b, run{y + im.Rect.Min.Y, start + im.Rect.Min.X, x + im.Rect.Min.X})
			}
		}
	}
	return b
}

// fullLines returns the rows and the columns in which all pixels exceed the threshold.
func fullLines(im *image.Gray, threshold uint8) (lines []image.Rectangle) {
	isFull := func(first, stride, n int) bool {
		for i := range n {
			if im.Pix[first+i*stride] <= threshold {
				return false
			}
		}
		return true
	}
	size := im.Rect.Size()
	for y := range size.Y {
		if isFull(y*im.Stride, 1, size.X) {
			lines = append(lines, image.Rect(0, y, size.X, y+1).Add(im.Rect.Min))
		}
	}
	for x := range size.X {
		if isFull(x, im.Stride, size.Y) {
			lines = append(lines, image.Rect(x, 0, x+1, size.Y).Add(im.Rect.Min))
		}
	}
	return lines
}

// otsu returns the threshold that maximises the variance between the two classes of values (Otsu's method).
func otsu(values []uint8) (threshold uint8) {
	var histogram [256]float64
	var total, count, sum, best float64
	for _, v := range values {
		histogram[v]++
		total += float64(v)
	}
	for v, n := range histogram {
		count += n
		sum += n * float64(v)
		rest := float64(len(values)) - count
		if gap := sum/max(count, 1) - (total-sum)/max(rest, 1); count*rest*gap*gap > best {
			best = count * rest * gap * gap
			threshold = uint8(v)
		}
	}
	return threshold
}

// contrastIn returns the mean of the higher half of the pixels that b covers. One pixel of b is factor x factor pixels
// of the image. The lower half is left out because it includes the blurred outline and any shadow.
func contrastIn(differences *image.Gray, b blob, factor int) float64 {
	var histogram [256]float64
	for _, r := range b {
		for y := r.y * factor; y < (r.y+1)*factor; y++ {
			for _, v := range differences.Pix[differences.PixOffset(r.x1*factor, y):][:(r.x2-r.x1)*factor] {
				histogram[v]++
			}
		}
	}
	half := b.area() * float64(factor*factor) / 2
	var count, sum float64
	for v, n := range slices.Backward(histogram[:]) {
		n = min(n, half-count)
		count += n
		sum += n * float64(v)
	}
	return sum / half
}
