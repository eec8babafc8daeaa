package vision

import (
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// Background models what a frame would show without the part: one colour, with a gradient and vignetting.
type Background struct {
	Frame Pyramid
	// Flat is true if the fit has failed, for example because a textured part fills the image. The background is
	// then the median colour everywhere.
	Flat bool
	// Noise is the median difference between the visible background and the model, in grey values.
	Noise    int
	channels [3]shading
	unit     float64 // unit scales pixels so that the frame reaches from about -1 to 1.
}

// shading models how one colour channel of the background varies across an image. Its coefficients are a constant, the
// slopes in x and y, and the darkening towards the corners (vignetting).
type shading [4]float64

func (s *shading) at(terms *shading) float64 {
	return s[0] + s[1]*terms[1] + s[2]*terms[2] + s[3]*terms[3]
}

// groundSample is a point of the grid to which the background is fitted.
type groundSample struct {
	terms    shading
	colour   Colour
	trusted  bool // Most of the trusted samples are assumed to show the background.
	residual int
}

// darkest is the grey value below which a background says too little about the light to divide by it.
const darkest = 32

const (
	gridSide = 16 // gridSide is the number of samples across a frame, and down a frame.
	// A sample shows the background if its residual is at most leastLimit, or at most `safety` times the noise.
	leastLimit, safety = 8, 3
)

// FitBackground fits the background to a grid of samples outside the ignored areas. It uses trimmed least squares, so
// that objects do not bias it. The fit starts from the frame's border if fromBorder is set, which is needed if the part
// may cover much of the frame.
func FitBackground(frame Pyramid, level int, ignored []inspection.Area, fromBorder bool) Background {
	const rounds = 3
	b := Background{Frame: frame, unit: 4 / float64(frame[0].W+frame[0].H)}
	samples := b.sample(level, ignored, fromBorder)
	colours := make([]Colour, 0, len(samples))
	for i := range samples {
		if samples[i].trusted {
			colours = append(colours, samples[i].colour)
		}
	}
	if len(colours) < gridSide {
		return FitBackground(frame, level, nil, fromBorder)
	}
	for k, v := range MedianColour(colours) {
		b.channels[k][0] = float64(v)
	}
	b.measure(samples)
	flat := b
	flat.Flat = true
	for round := range rounds {
		b.refit(samples, max(leastLimit, safety*b.Noise), round > 0)
		b.measure(samples)
	}
	// The fit has failed if one colour explains the samples better, or if the noise exceeds both a belt's texture and
	// two thirds of that colour's noise. The ribbed belt of the sweeps has a noise of 17, and a photographed tray 16.
	const maxTexture = 20
	if b.Noise > 2*flat.Noise+2 || b.Noise > max(maxTexture, flat.Noise*2/3) {
		return flat
	}
	return b
}

// sample returns the points of the grid that lie outside the ignored areas. If fromBorder is set, only those on the
// frame's border are trusted.
func (b *Background) sample(level int, ignored []inspection.Area, fromBorder bool) []groundSample {
	const last = gridSide - 1
	samples := make([]groundSample, 0, gridSide*gridSide)
	for i := range gridSide * gridSide {
		x, y := i%gridSide, i/gridSide
		p := inspection.Point{X: float64(x*(b.Frame[0].W-1)) / last, Y: float64(y*(b.Frame[0].H-1)) / last}
		if !slices.ContainsFunc(ignored, func(a inspection.Area) bool { return a.Contains(p) }) {
			samples = append(samples, groundSample{
				terms:   b.terms(p),
				colour:  b.Frame.ColourAt(level, p),
				trusted: !fromBorder || x%last == 0 || y%last == 0,
			})
		}
	}
	return samples
}

// FitNear fits the background of b's frame again, and starts from an expected colour. It uses least trimmed squares on a
// quarter of the samples, so it also works if half of the frame shows something else. FitBackground then returns a slope
// between the two colours, or takes the wrong one.
//
// The result isCloser is true if the new fit explains its quarter of the samples far better than b explains any quarter.
// The other arguments must be those with which b was fitted.
func (b Background) FitNear(expected Colour, level int, ignored []inspection.Area) (near Background, isCloser bool) {
	const rounds, rounding = 4, 2
	samples := b.sample(level, ignored, false)
	if len(samples) < gridSide {
		return b, false
	}
	quartile := func(fit *Background) int {
		fit.measure(samples)
		var residuals Histogram
		for i := range samples {
			residuals[saturate(samples[i].residual)]++
		}
		return int(residuals.Quantile(0.25))
	}
	near = Background{Frame: b.Frame, unit: b.unit}
	for k, v := range expected {
		near.channels[k][0] = float64(v)
	}
	near.refit(samples, quartile(&near), true)
	for range rounds {
		near.refit(samples, max(leastLimit, safety*quartile(&near)), true)
	}
	isCloser = 2*quartile(&near)+rounding < quartile(&b)
	return near, isCloser
}

// measure sets each sample's residual, and b.Noise.
func (b *Background) measure(samples []groundSample) {
	var residuals Histogram
	for i := range samples {
		s := &samples[i]
		if s.residual = s.colour.Distance(b.colourOf(&s.terms)); s.trusted {
			residuals[saturate(s.residual)]++
		}
	}
	b.Noise = int(residuals.Quantile(upperMedian))
}

// refit fits all channels to the samples whose residual is within the limit. Untrusted samples count if `all` is set.
func (b *Background) refit(samples []groundSample, limit int, all bool) {
	const ridge = 1e-3 // The constant has no ridge, so that samples along a single border give no slope across it.
	rows := [4][4 + 3]float64{{}, {1: ridge}, {2: ridge}, {3: ridge}}
	for i := range samples {
		if s := &samples[i]; s.residual <= limit && (s.trusted || all) {
			for row, term := range &s.terms {
				rows[row][0] += term
				for k, v := range &s.colour {
					rows[row][1+k] += term * s.terms[1+k]
					rows[row][4+k] += term * float64(v)
				}
			}
		}
	}
	Solve(rows[0][:], rows[1][:], rows[2][:], rows[3][:])
	for k := range b.channels {
		b.channels[k] = shading{rows[0][4+k], rows[1][4+k], rows[2][4+k], rows[3][4+k]}
	}
}

func (b *Background) terms(p inspection.Point) shading {
	x := (p.X - float64(b.Frame[0].W)/2) * b.unit
	y := (p.Y - float64(b.Frame[0].H)/2) * b.unit
	return shading{1, x, y, x*x + y*y}
}

func (b *Background) colourOf(terms *shading) (c Colour) {
	for k := range c {
		c[k] = saturate(int(b.channels[k].at(terms) + 0.5))
	}
	return c
}

// At returns the background's colour at a point of the frame.
func (b *Background) At(p inspection.Point) Colour { return b.colourOf(new(b.terms(p))) }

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
			clear(out.Pix[out.PixOffset(span.Min.X, span.Min.Y):][:span.Dx()])
		}
	}
	return out
}

// relit returns a value that was seen on the background `from`, as it would be in the light that makes that background
// `to`.
func relit(value, from, to int) int {
	return to + (value-from)*max(to, darkest)*reciprocals[uint8(from)]>>16
}

// reciprocals saves a division for each pixel. Its values are fixed-point numbers with 16 binary places.
var reciprocals = func() (table [256]int) {
	for v := range table {
		table[v] = 1<<16/max(v, darkest) + 1
	}
	return table
}()

// Flatten returns a grey copy of a pyramid level in which the light is even (flat-field correction). Each pixel is
// divided by the light at its place, so that the background has the given grey value everywhere.
func (b *Background) Flatten(level int, grey float64) Raster {
	out := b.Frame[level]
	if out.Pix = slices.Clone(out.Pix); out.Channels != 1 {
		out = out.PaddedGrey(1)
	}
	var luma shading
	for i := range luma {
		luma[i] = (lumaRed*b.channels[0][i] + lumaGreen*b.channels[1][i] + lumaBlue*b.channels[2][i]) / 64
	}
	scale := ScaleOf(level)
	dx := scale * b.unit
	to := int(grey + 0.5)
	for y := range out.H {
		// Along a row the background is a parabola, which forward differences evaluate with two additions a pixel.
		terms := b.terms(inspection.Point{X: scale / 2, Y: (float64(y) + 0.5) * scale})
		ground := luma.at(&terms) + 0.5
		slope := dx * (luma[1] + luma[3]*(2*terms[1]+dx))
		bend := 2 * luma[3] * dx * dx
		row := out.Pix[y*out.W:][:out.W]
		for x, v := range row {
			row[x] = uint8(saturate(relit(int(v), saturate(int(ground)), to)))
			ground += slope
			slope += bend
		}
	}
	return out
}

func saturate(v int) int { return min(max(v, 0), math.MaxUint8) }

// FlatColourAt is like Flatten for the colour at one point. The background gets the colour `to`.
func (b *Background) FlatColourAt(level int, p inspection.Point, to Colour) Colour {
	c := b.Frame.ColourAt(level, p)
	// The model is not extrapolated beyond the frame. Integers are clamped much faster than floating-point numbers.
	p.X = float64(min(max(int(p.X), 0), b.Frame[0].W))
	p.Y = float64(min(max(int(p.Y), 0), b.Frame[0].H))
	terms := b.terms(p)
	for k := range c {
		c[k] = relit(c[k], saturate(int(b.channels[k].at(&terms)+0.5)), to[k])
	}
	return c
}

// Surface returns the median of FlatColourAt over some points, and the median difference from that colour. For points
// around a part, the colour is near `to` unless the part lies on a carrier or in a shadow.
func (b *Background) Surface(level int, points []inspection.Point, to Colour) (median Colour, noise int) {
	colours := make([]Colour, len(points))
	for i, p := range points {
		colours[i] = b.FlatColourAt(level, p, to)
	}
	median = MedianColour(colours)
	var residuals Histogram
	for _, c := range colours {
		residuals[saturate(c.Distance(median))]++
	}
	return median, int(residuals.Quantile(upperMedian))
}
