package gauge

import (
	"math"

	"github.com/assay-vision/assay/inspection"
)

// scan is a line through the template, from origin + from*direction to origin + to*direction. It runs into the object.
type scan struct {
	origin, direction point
	from, to          float64
}

func (s scan) at(t float64) point { return s.origin + scaled(s.direction, t) }

// caliper finds edges on scans.
type caliper struct {
	frame       inspection.Pixels
	turn, shift point // from the template to the frame
	minContrast float64
	lens        *inspection.Calibration // nil: points stay as they are found

	steps, clipped int // that were found, and those of them that reach white

	profile, slope []float64 // reused
}

func (c *caliper) toFrame(p point) point { return c.turn*p + c.shift }

// sighting says what a scan shows.
type sighting int

const (
	noEdge sighting = iota
	severalEdges
	oneEdge
)

const (
	// levelSlope is the share of the steepest slope at which a step ends.
	levelSlope = 0.15
	// rivalSlope is the share from which another step makes a scan ambiguous.
	rivalSlope = 0.7
	// margin is how many samples the slope needs on each side.
	margin = 2
)

// find returns where the steepest step into the object crosses the middle of its two levels. Unlike a fixed threshold,
// that place does not move with the light.
func (c *caliper) find(s scan, bright bool) (point, sighting) {
	steepest := c.sample(s, bright)
	if steepest < 0 {
		return 0, noEdge
	}
	p := c.profile
	peak := c.slope[steepest]
	first := steepest
	for c.slope[first] > levelSlope*peak {
		first--
	}
	last := steepest
	for c.slope[last] > levelSlope*peak {
		last++
	}
	low := p[first]
	high := p[last]
	isCutOff := first < margin || last >= len(p)-margin
	if isCutOff || high-low < c.minContrast {
		return 0, noEdge
	}
	c.steps++
	if max(high, -low) > math.MaxUint8-1 {
		c.clipped++
	}
	seen := oneEdge
	for i, slope := range c.slope {
		if slope > rivalSlope*peak && (i < first || i > last) {
			seen = severalEdges
		}
	}
	middle := (low + high) / 2
	i := first
	for p[i+1] < middle {
		i++
	}
	return s.at(s.from + float64(i) + (middle-p[i])/(p[i+1]-p[i])), seen
}

// sample fills profile and slope, one value a px, so that they rise into the object. The slope is 0 within the margins.
// It returns the index of the steepest rise, or -1.
func (c *caliper) sample(s scan, bright bool) (steepest int) {
	sign := -1.0
	if bright {
		sign = 1
	}
	p := c.profile[:0]
	at := c.toFrame(s.at(s.from)) - complex(0.5, 0.5) // from the centre of the first pixel
	step := c.turn * s.direction
	f := &c.frame
	for t := s.from; t <= s.to; t++ {
		x := int(real(at))
		y := int(imag(at))
		if f.Channels == 1 && x > 0 && y > 0 && x < f.Width-1 && y < f.Height-1 { // the usual case, without a call
			four := f.Bytes[y*f.Width+x:]
			upper := mix(float64(four[0]), float64(four[1]), real(at)-float64(x))
			lower := mix(float64(four[f.Width]), float64(four[f.Width+1]), real(at)-float64(x))
			p = append(p, sign*mix(upper, lower, imag(at)-float64(y)))
		} else {
			p = append(p, sign*c.bilinear(real(at), imag(at)))
		}
		at += step
	}
	c.profile = p
	c.slope = append(c.slope[:0], make([]float64, len(p))...)
	steepest = -1
	peak := 0.0
	for i := margin; i < len(p)-margin; i++ {
		if c.slope[i] = p[i+2] + p[i+1] - p[i-1] - p[i-2]; c.slope[i] > peak {
			peak = c.slope[i]
			steepest = i
		}
	}
	return steepest
}

// bilinear returns the luma between pixels. The border repeats outwards, so it makes no edge.
func (c *caliper) bilinear(x, y float64) float64 {
	left := math.Floor(x)
	top := math.Floor(y)
	x0 := min(max(int(left), 0), c.frame.Width-1)
	x1 := min(max(int(left)+1, 0), c.frame.Width-1)
	y0 := min(max(int(top), 0), c.frame.Height-1)
	y1 := min(max(int(top)+1, 0), c.frame.Height-1)
	f := &c.frame
	upper := mix(luma(f.RGB(x0, y0)), luma(f.RGB(x1, y0)), x-left)
	lower := mix(luma(f.RGB(x0, y1)), luma(f.RGB(x1, y1)), x-left)
	return mix(upper, lower, y-top)
}

func mix(a, b, share float64) float64 { return a + share*(b-a) }

// luma is that of BT.601, as for a frame that is decoded in grey.
func luma(r, g, b uint8) float64 { return 0.299*float64(r) + 0.587*float64(g) + 0.114*float64(b) }
