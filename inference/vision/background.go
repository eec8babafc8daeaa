package vision

import (
	"image"
	"iter"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// Background models what a frame would show without the part: one colour, with a gradient and vignetting.
type Background struct {
	Frame Pyramid
	// Flat is true if the fit has failed, so that the background is one colour.
	Flat     bool
	channels [3]shading
}

// FitBackground fits the background to a grid of samples by trimmed least squares, so that objects do not bias it. The
// fit starts from the frame's border if fromBorder is set, which is needed if the part may cover much of the frame.
func FitBackground(frame Pyramid, level int, fixtures []inspection.Area, fromBorder bool) Background {
	const side, rounds, leastLimit, safety = 16, 3, 8, 3
	b := Background{Frame: frame}
	var points []inspection.Point
	var colours, first []Colour
	var trusted []bool
	for i := range side * side {
		x, y := i%side, i/side
		p := inspection.Point{X: float64(x*(frame[0].W-1)) / (side - 1), Y: float64(y*(frame[0].H-1)) / (side - 1)}
		if slices.ContainsFunc(fixtures, func(a inspection.Area) bool { return a.Contains(p) }) {
			continue
		}
		points = append(points, p)
		colours = append(colours, frame.ColourAt(level, p))
		trusted = append(trusted, !fromBorder || x%(side-1) == 0 || y%(side-1) == 0)
		if trusted[len(trusted)-1] {
			first = append(first, colours[len(colours)-1])
		}
	}
	if len(first) < side {
		return FitBackground(frame, level, nil, fromBorder)
	}
	for k, v := range MedianColour(first) {
		b.channels[k][0] = float64(v)
	}
	residuals := make([]int, len(points))
	for round := range rounds {
		var usual []int
		for i, p := range points {
			if residuals[i] = colours[i].Distance(b.At(p)); trusted[i] {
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

func (b *Background) terms(p inspection.Point) shading { return shadingTerms(&b.Frame[0], p.X, p.Y) }

// At returns the background's colour at a point of the frame.
func (b *Background) At(p inspection.Point) (c Colour) {
	terms := b.terms(p)
	for k := range c {
		c[k] = min(max(int(b.channels[k].at(terms)+0.5), 0), math.MaxUint8)
	}
	return c
}

// Subtract returns how much each pixel of an area differs from the background. The area is in pixels of the given
// pyramid level. Pixels on fixtures get the value 0.
func (b *Background) Subtract(level int, area image.Rectangle, fixtures []inspection.Area) *image.Gray {
	out := image.NewGray(area)
	scale := ScaleOf(level)
	// The background changes slowly, so it is evaluated only once for a stretch of pixels.
	stretch := max(b.Frame[level].W/32, 1)
	for y := area.Min.Y; y < area.Max.Y; y++ {
		x := area.Min.X
		for pixels := range slices.Chunk(out.Pix[out.PixOffset(x, y):][:area.Dx()], stretch) {
			ground := b.At(inspection.Point{X: float64(x+len(pixels)/2) * scale, Y: float64(y) * scale})
			if r := &b.Frame[level]; b.Frame[0].Channels == 1 {
				for i, v := range r.Pix[y*r.W+x:][:len(pixels)] {
					pixels[i] = uint8(max(int(v)-ground[0], ground[0]-int(v)))
				}
			} else {
				for i := range pixels {
					pixels[i] = uint8(min(b.Frame.Colour(level, x+i, y).Distance(ground), math.MaxUint8))
				}
			}
			x += len(pixels)
		}
	}
	for _, a := range fixtures {
		for span := range shrunk(a, scale).Spans(area) {
			for y := span.Min.Y; y < span.Max.Y; y++ {
				clear(out.Pix[out.PixOffset(span.Min.X, y):][:span.Dx()])
			}
		}
	}
	return out
}

// Flatten returns a grey copy of a pyramid level in which the light is even (flat-field correction). Each pixel is
// divided by the light at its place, so that the background has the given grey value everywhere.
func (b *Background) Flatten(level int, grey float64) Raster {
	out := b.Frame[level].PaddedGrey(1)
	scale := ScaleOf(level)
	for i, v := range out.Pix {
		ground := b.At(inspection.Point{X: float64(i%out.W) * scale, Y: float64(i/out.W) * scale})
		out.Pix[i] = uint8(min(float64(v)*grey/float64(max(ground.Luma(), 1))+0.5, math.MaxUint8))
	}
	return out
}

// shading models how one colour channel of the background varies across an image. Its coefficients are a constant, the
// slopes in x and y, and the darkening towards the corners (vignetting).
type shading [4]float64

func shadingTerms(im *Raster, x, y float64) shading {
	x = (x - float64(im.W)/2) / float64(im.W+im.H) * 4
	y = (y - float64(im.H)/2) / float64(im.W+im.H) * 4
	return shading{1, x, y, x*x + y*y}
}

func (s shading) at(terms shading) float64 {
	return s[0] + s[1]*terms[1] + s[2]*terms[2] + s[3]*terms[3]
}

// fitShading fits a shading by least squares. Each sample consists of a pixel's shadingTerms and its value.
func fitShading(samples iter.Seq2[shading, float64]) (s shading) {
	const ridge = 1e-3
	rows := [4][5]float64{{ridge}, {1: ridge}, {2: ridge}, {3: ridge}}
	for terms, value := range samples {
		for a, term := range terms {
			for b, other := range terms {
				rows[a][b] += term * other
			}
			rows[a][4] += term * value
		}
	}
	Solve(rows[0][:], rows[1][:], rows[2][:], rows[3][:])
	for i := range s {
		s[i] = rows[i][4]
	}
	return s
}
