package vision

import (
	"math"

	"github.com/assay-vision/assay/inspection"
)

// Colour contains red, green and blue on a scale of 0 to 255. The channels of a grey pixel are equal.
type Colour [3]int

// Distance returns the largest difference in any channel.
func (c Colour) Distance(d Colour) int {
	return max(c[0]-d[0], d[0]-c[0], c[1]-d[1], d[1]-c[1], c[2]-d[2], d[2]-c[2])
}

// Luma returns the grey value.
func (c Colour) Luma() int { return (lumaRed*c[0] + lumaGreen*c[1] + lumaBlue*c[2]) / 64 }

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
