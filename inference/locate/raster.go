package locate

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
)

// raster is a view of an 8-bit image with no padding between rows. In floating-point coordinates, the centre of the
// first pixel is at (0.5, 0.5).
type raster struct {
	pix     []byte
	w, h, c int
	rgb     bool // true for the channel order RGB, false for BGR
	// faded is the fraction of contrast that the part has lost compared with the template. 0 means full contrast.
	faded float64
}

// lowered reduces a grey-value threshold in proportion to the part's loss of contrast, so that faint parts can still be
// found.
func (r *raster) lowered(threshold float64) float64 { return threshold * (1 - r.faded) }

func rasterOf(p *imaging.Image) raster {
	return raster{pix: p.Bytes(), w: p.Width(), h: p.Height(), c: p.Channels(), rgb: p.IsRGB()}
}

// These weights convert a colour to grey, following ITU-R BT.601. They add up to 64.
const lumaRed, lumaGreen, lumaBlue = 19, 38, 7

// outerWeights returns the weights of a pixel's first and third bytes in the conversion to grey. They depend on whether
// the image is RGB or BGR.
func (r *raster) outerWeights() (first, third int) {
	if r.rgb {
		return lumaRed, lumaBlue
	}
	return lumaBlue, lumaRed
}

// grey returns the grey value of the pixel with index i.
func (r *raster) grey(i int) float64 {
	if r.c == 1 {
		return float64(r.pix[i])
	}
	first, third := r.outerWeights()
	p := r.pix[3*i:][:3]
	return float64(first*int(p[0])+lumaGreen*int(p[1])+third*int(p[2])) / 64
}

// at returns the grey value at (x, y), using bilinear interpolation. Points outside the image get the value at the
// nearest border.
func (r *raster) at(x, y float64) float64 {
	x -= 0.5
	y -= 0.5
	column := int(x)
	row := int(y)
	right := 1
	below := r.w
	if x < 0 || column >= r.w-1 {
		column = min(max(column, 0), r.w-1)
		right = 0
	}
	if y < 0 || row >= r.h-1 {
		row = min(max(row, 0), r.h-1)
		below = 0
	}
	i := row*r.w + column
	var a, b, c, d float64
	if r.c == 1 { // fast path, because the compiler does not inline r.grey
		a = float64(r.pix[i])
		b = float64(r.pix[i+right])
		c = float64(r.pix[i+below])
		d = float64(r.pix[i+below+right])
	} else {
		a = r.grey(i)
		b = r.grey(i + right)
		c = r.grey(i + below)
		d = r.grey(i + below + right)
	}
	fx := x - float64(column)
	upper := a + fx*(b-a)
	return upper + (y-float64(row))*(c+fx*(d-c)-upper)
}

// tint returns the colour difference between the pixels at p and q, ignoring brightness. It is their distance in RGB
// space after the brighter pixel has been dimmed to best match the darker pixel.
func (r *raster) tint(p, q inspection.Point) float64 {
	var a, b [3]float64
	for k := range r.c {
		a[k] = float64(r.pix[(int(p.Y)*r.w+int(p.X))*r.c+k])
		b[k] = float64(r.pix[(int(q.Y)*r.w+int(q.X))*r.c+k])
	}
	return tintBetween(a, b)
}

func tintBetween(a, b [3]float64) float64 {
	aa := dot(a[:], a[:])
	ab := dot(a[:], b[:])
	bb := dot(b[:], b[:])
	return math.Sqrt((aa*bb - ab*ab) / max(aa, bb, 1))
}

// gradient applies the Sobel operator to a grey raster. It is scaled so that a step edge of height h has a gradient of
// h.
func (r *raster) gradient(x, y int) (gx, gy float64) {
	left := max(x-1, 0)
	right := min(x+1, r.w-1)
	above := r.pix[max(y-1, 0)*r.w:]
	here := r.pix[y*r.w:]
	below := r.pix[min(y+1, r.h-1)*r.w:]
	falling := int(below[right]) - int(above[left])
	rising := int(above[right]) - int(below[left])
	gx = float64(falling+rising+2*(int(here[right])-int(here[left]))) / 4
	gy = float64(falling-rising+2*(int(below[x])-int(above[x]))) / 4
	return gx, gy
}

// paddedGrey returns a grey copy of the image, with its width and height rounded up to multiples of n. The padding
// repeats the last row and column.
func (r *raster) paddedGrey(n int) raster {
	out := raster{w: (r.w + n - 1) / n * n, h: (r.h + n - 1) / n * n, c: 1, faded: r.faded}
	out.pix = make([]byte, out.w*out.h)
	for y := range out.h {
		for x := range out.w {
			out.pix[y*out.w+x] = uint8(r.grey(min(y, r.h-1)*r.w+min(x, r.w-1)) + 0.5)
		}
	}
	return out
}

// pyramid is an image pyramid. Level 0 is the original image, and each further level is a grey copy at half the
// previous size.
type pyramid []raster

// build returns the pyramid of the image `base`, with levels 0 to `top`. It reuses p's memory. Level 0 shares its
// pixels with `base`.
func (p pyramid) build(base raster, top int) pyramid {
	for len(p) <= top {
		p = append(p, raster{})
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
func (r *raster) halve(src *raster) {
	r.w = src.w / 2
	r.h = src.h / 2
	r.c = 1
	r.faded = src.faded
	r.pix = slices.Grow(r.pix[:0], r.w*r.h)[:r.w*r.h]
	stride := src.w * src.c
	for y := range r.h {
		out := r.pix[y*r.w:][:r.w]
		upper := src.pix[2*y*stride:][:stride]
		lower := src.pix[(2*y+1)*stride:][:stride]
		var x int
		if src.c == 1 {
			x = halveGreyRow(out, upper, lower)
		} else {
			first, third := src.outerWeights()
			x = halveColourRow(out, upper, lower, uint64(first), uint64(third))
		}
		for ; x < r.w; x++ {
			i := 2*y*src.w + 2*x
			out[x] = uint8((src.grey(i)+src.grey(i+1)+src.grey(i+src.w)+src.grey(i+src.w+1))/4 + 0.5)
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
