package vision

import (
	"encoding/binary"
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// Raster is a view of an 8-bit image with no padding between rows. In floating-point coordinates, the centre of the
// first pixel is at (0.5, 0.5).
type Raster struct {
	Pix            []byte
	W, H, Channels int
	RGB            bool // true for the channel order RGB, false for BGR
	// Faded is the fraction of contrast that the image has lost compared with its reference. 0 means full contrast.
	Faded float64
}

// Lowered reduces a grey-value threshold in proportion to r.Faded, so that faint objects can still be found.
func (r *Raster) Lowered(threshold float64) float64 { return threshold * (1 - r.Faded) }

// Bounds returns the rectangle of all pixels.
func (r *Raster) Bounds() image.Rectangle { return image.Rect(0, 0, r.W, r.H) }

// Image converts the raster for the standard library's encoders. A grey image shares the raster's memory.
func (r *Raster) Image() image.Image {
	if r.Channels == 1 {
		return toGray(*r)
	}
	im := image.NewRGBA(r.Bounds())
	for i := range r.W * r.H {
		p := im.Pix[4*i:][:4]
		if copy(p, r.Pix[3*i:][:3]); !r.RGB {
			p[0], p[2] = p[2], p[0]
		}
		p[3] = math.MaxUint8
	}
	return im
}

// These weights convert a colour to grey, following ITU-R BT.601. They add up to 64.
const lumaRed, lumaGreen, lumaBlue = 19, 38, 7

// outerWeights returns the weights of a pixel's first and third bytes in the conversion to grey. They depend on whether
// the image is RGB or BGR.
func (r *Raster) outerWeights() (first, third int) {
	if r.RGB {
		return lumaRed, lumaBlue
	}
	return lumaBlue, lumaRed
}

// Grey returns the grey value of the pixel with index i.
func (r *Raster) Grey(i int) float64 {
	if r.Channels == 1 {
		return float64(r.Pix[i])
	}
	first, third := r.outerWeights()
	p := r.Pix[3*i:][:3]
	return float64(first*int(p[0])+lumaGreen*int(p[1])+third*int(p[2])) / 64
}

// At returns the grey value at (x, y), using bilinear interpolation. Points outside the image get the value at the
// nearest border.
func (r *Raster) At(x, y float64) float64 {
	x -= 0.5
	y -= 0.5
	column := int(x)
	row := int(y)
	right := 1
	below := r.W
	if x < 0 || uint(column) >= uint(r.W-1) { // The unsigned comparison also catches NaN and infinity.
		column = min(max(column, 0), r.W-1)
		right = 0
	}
	if y < 0 || uint(row) >= uint(r.H-1) {
		row = min(max(row, 0), r.H-1)
		below = 0
	}
	i := row*r.W + column
	var a, b, c, d float64
	if r.Channels == 1 { // fast path, because the compiler does not inline r.Grey
		a = float64(r.Pix[i])
		b = float64(r.Pix[i+right])
		c = float64(r.Pix[i+below])
		d = float64(r.Pix[i+below+right])
	} else {
		a = r.Grey(i)
		b = r.Grey(i + right)
		c = r.Grey(i + below)
		d = r.Grey(i + below + right)
	}
	fx := x - float64(column)
	upper := a + fx*(b-a)
	return upper + (y-float64(row))*(c+fx*(d-c)-upper)
}

// Sobel applies the Sobel operator to a grey raster. It is scaled so that a step edge of height h has a gradient of
// h.
func (r *Raster) Sobel(x, y int) (gx, gy float64) {
	left := max(x-1, 0)
	right := min(x+1, r.W-1)
	above := r.Pix[max(y-1, 0)*r.W:]
	here := r.Pix[y*r.W:]
	below := r.Pix[min(y+1, r.H-1)*r.W:]
	falling := int(below[right]) - int(above[left])
	rising := int(above[right]) - int(below[left])
	gx = float64(falling+rising+2*(int(here[right])-int(here[left]))) / 4
	gy = float64(falling-rising+2*(int(below[x])-int(above[x]))) / 4
	return gx, gy
}

// PaddedGrey returns a grey copy of the image, with its width and height rounded up to multiples of n. The padding
// repeats the last row and column.
func (r *Raster) PaddedGrey(n int) Raster {
	out := Raster{W: (r.W + n - 1) / n * n, H: (r.H + n - 1) / n * n, Channels: 1, Faded: r.Faded}
	out.Pix = make([]byte, out.W*out.H)
	for y := range out.H {
		for x := range out.W {
			out.Pix[y*out.W+x] = uint8(r.Grey(min(y, r.H-1)*r.W+min(x, r.W-1)) + 0.5)
		}
	}
	return out
}

// Pyramid is an image pyramid. Level 0 is the original image, and each further level is a grey copy at half the
// previous size.
type Pyramid []Raster

// ScaleOf returns the factor by which a level of the image pyramid is smaller than the original image.
func ScaleOf(level int) float64 { return float64(int(1) << level) }

// LevelFor returns the coarsest pyramid level at which a distance of length pixels still measures at least want pixels.
// For example, LevelFor(100, 20) is 2, where the distance is 25 pixels.
func LevelFor(length, want float64) int {
	return max(int(math.Floor(math.Log2(max(length, 1)/want))), 0)
}

// Build returns the pyramid of the image `base`, with levels 0 to `top`. It reuses p's memory. Level 0 shares its
// pixels with `base`.
func (p Pyramid) Build(base Raster, top int) Pyramid {
	for len(p) <= top {
		p = append(p, Raster{})
	}
	p[0] = base
	for k := 1; k <= top; k++ {
		p[k].halve(&p[k-1])
	}
	return p
}

// evenBytes masks every other byte of a uint64. The result can be treated as four 16-bit numbers, which are then added
// in parallel.
const evenBytes = 0x00ff00ff00ff00ff

// halve sets r to a grey copy of src at half the size, by averaging 2 x 2 blocks. It reads every pixel of a frame, so
// it processes eight bytes at a time for speed.
func (r *Raster) halve(src *Raster) {
	r.W = src.W / 2
	r.H = src.H / 2
	r.Channels = 1
	r.Faded = src.Faded
	r.Pix = slices.Grow(r.Pix[:0], r.W*r.H)[:r.W*r.H]
	stride := src.W * src.Channels
	for y := range r.H {
		out := r.Pix[y*r.W:][:r.W]
		upper := src.Pix[2*y*stride:][:stride]
		lower := src.Pix[(2*y+1)*stride:][:stride]
		var x int
		if src.Channels == 1 {
			x = halveGreyRow(out, upper, lower)
		} else {
			first, third := src.outerWeights()
			x = halveColourRow(out, upper, lower, uint64(first), uint64(third))
		}
		for ; x < r.W; x++ {
			i := 2*y*src.W + 2*x
			out[x] = uint8((src.Grey(i)+src.Grey(i+1)+src.Grey(i+src.W)+src.Grey(i+src.W+1))/4 + 0.5)
		}
	}
}

// halveGreyRow averages two grey rows into one row of half the width. It works in groups of four output pixels and
// returns how many pixels it wrote. The caller must compute the rest.
func halveGreyRow(out, upper, lower []byte) (x int) {
	for ; x+4 <= len(out); x += 4 {
		a := binary.LittleEndian.Uint64(upper[2*x : 2*x+8])
		b := binary.LittleEndian.Uint64(lower[2*x : 2*x+8])
		sum := a&evenBytes + a>>8&evenBytes + b&evenBytes + b>>8&evenBytes
		mean := (sum + 0x0002000200020002) >> 2 & evenBytes
		mean = (mean | mean>>8) & 0x0000ffff0000ffff
		binary.LittleEndian.PutUint32(out[x:x+4], uint32(mean|mean>>16))
	}
	return x
}

// halveColourRow averages two colour rows into one grey row of half the width, and returns how many pixels it wrote.
//
// Three channel values are packed into a uint64 as 16-bit fields. A single multiplication then leaves their weighted
// sum in the top 16 bits.
func halveColourRow(out, upper, lower []byte, first, third uint64) (x int) {
	even := first<<48 | third<<32 | lumaGreen<<16
	odd := lumaGreen<<48 | first<<32 | third<<16
	for ; x+1 < len(out); x++ {
		a := binary.LittleEndian.Uint64(upper[6*x : 6*x+8])
		b := binary.LittleEndian.Uint64(lower[6*x : 6*x+8])
		sum := (a&evenBytes+b&evenBytes)*even + (a>>8&evenBytes+b>>8&evenBytes)*odd
		out[x] = uint8((sum + 1<<55) >> 56)
	}
	return x
}

// Sum adds up each channel over a rectangle, which must lie within the raster. The sums of a grey raster are equal.
func (r *Raster) Sum(area image.Rectangle) (red, green, blue int) {
	if r.Channels == 1 {
		grey := r.sumGrey(area)
		return grey, grey, grey
	}
	for y := area.Min.Y; y < area.Max.Y; y++ {
		for row := r.Pix[3*(y*r.W+area.Min.X):][:3*area.Dx()]; len(row) >= 3; row = row[3:] {
			red += int(row[0])
			green += int(row[1])
			blue += int(row[2])
		}
	}
	if !r.RGB {
		red, blue = blue, red
	}
	return red, green, blue
}

// sumGrey walks down strips of eight columns. The loop is so short that the cache misses of several rows overlap.
func (r *Raster) sumGrey(area image.Rectangle) (sum int) {
	pixels, stride := r.Pix, r.W
	for x := area.Min.X; x < area.Max.X; x += 8 {
		columns := min(area.Max.X-x, 8)
		mask := uint64(math.MaxUint64) >> (64 - 8*columns)
		for i, end := area.Min.Y*stride+x, area.Max.Y*stride; i < end; i += stride {
			if i+8 > len(pixels) {
				for _, v := range pixels[i:][:columns] {
					sum += int(v)
				}
				continue
			}
			v := binary.LittleEndian.Uint64(pixels[i:i+8]) & mask
			sum += int((v&evenBytes + v>>8&evenBytes) * 0x0001000100010001 >> 48)
		}
	}
	return sum
}

// Colour contains red, green and blue on a scale of 0 to 255. The channels of a grey pixel are equal.
type Colour [3]int

// Distance returns the largest difference in any channel.
func (c Colour) Distance(d Colour) int {
	return max(c[0]-d[0], d[0]-c[0], c[1]-d[1], d[1]-c[1], c[2]-d[2], d[2]-c[2])
}

// Luma returns the grey value.
func (c Colour) Luma() int { return Luma(c[0], c[1], c[2]) }

// Luma is Colour.Luma for a loop over pixels, in which building a Colour would take most of the time.
func Luma(red, green, blue int) int { return (lumaRed*red + lumaGreen*green + lumaBlue*blue) / 64 }

// Tint returns the difference between two colours, ignoring brightness. It is their distance in RGB space after the
// brighter colour has been dimmed to best match the darker colour.
func (c Colour) Tint(d Colour) float64 {
	dot := func(a, b Colour) float64 { return float64(a[0]*b[0] + a[1]*b[1] + a[2]*b[2]) }
	return math.Sqrt((dot(c, c)*dot(d, d) - dot(c, d)*dot(c, d)) / max(dot(c, c), dot(d, d), 1))
}

// upperMedian makes Histogram.Quantile take the higher of two middle values, as Median does.
const upperMedian = 0.5 + 1e-9

// MedianColour returns the median of each channel, or black if there are no colours.
func MedianColour(colours []Colour) (median Colour) {
	for k := range median {
		var values Histogram
		for i := range colours {
			values[saturate(colours[i][k])]++
		}
		median[k] = int(values.Quantile(upperMedian))
	}
	return median
}

// Colour returns the colour of a pixel at a level of the pyramid. The downscaled levels are grey, so the hue comes from
// four pixels of the full image. That is much faster than a colour pyramid.
func (p Pyramid) Colour(level, x, y int) Colour {
	full := &p[0]
	if full.Channels == 1 {
		grey := int(p[level].Pix[y*p[level].W+x])
		return Colour{grey, grey, grey}
	}
	side := 1 << level
	right := side / 2 * 3
	upper := full.Pix[3*((y*side+side/4)*full.W+x*side+side/4):]
	lower := upper[right*full.W:]
	mean := func(k int) int {
		return (int(upper[k]) + int(upper[right+k]) + int(lower[k]) + int(lower[right+k])) >> 2
	}
	r, g, b := mean(0), mean(1), mean(2)
	if !full.RGB {
		r, b = b, r
	}
	lift := 0
	if level > 0 {
		lift = int(p[level].Pix[y*p[level].W+x]) - (lumaRed*r+lumaGreen*g+lumaBlue*b)>>6
	}
	return Colour{r + lift, g + lift, b + lift}
}

// ColourAt is like Colour for a point in full-resolution coordinates. A point outside the image gets the colour of the
// nearest border.
func (p Pyramid) ColourAt(level int, at inspection.Point) Colour {
	return p.Colour(level, min(max(int(at.X)>>level, 0), p[level].W-1), min(max(int(at.Y)>>level, 0), p[level].H-1))
}
