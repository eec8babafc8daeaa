package gauge

import (
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// scan is a line segment along which to search for an edge, in template coordinates. It starts outside the object at
// `origin + from*direction`, and runs inwards to `origin + to*direction`.
type scan struct {
	origin, direction point
	from, to          float64
}

func (s scan) at(t float64) point { return s.origin + scaled(s.direction, t) }

// scanner finds edges along scan lines in a frame.
type scanner struct {
	frame vision.Raster
	// turn and shift are the rotation and translation that convert template coordinates to frame coordinates.
	turn, shift point
	// cell is the region's offset from the first region in its grid, if the recipe repeats the region, for example over
	// a tray of parts.
	cell        point
	minContrast float64
	// lens corrects points for lens distortion. It is nil if no calibration is used.
	lens *inspection.Calibration

	steps, clipped int // steps counts the edge points found so far, and clipped counts the overexposed ones.

	polarity float64 // polarity is 1 when searching for a bright object, and -1 for a dark object.

	// These buffers are reused from scan to scan.
	profile, slope []float64
	found          []step
}

func (c *scanner) toFrame(p point) point { return c.turn*p + c.shift }

// hit is the point at which one scan line crosses the edge. If the edge was not found on that line, isGap is true.
type hit struct {
	scan
	// position is where the edge lies along the scan line or, if isGap is true, where it was expected.
	position float64
	isGap    bool
}

// hit returns steps[index] as the edge point of scan line s. A negative index means that no edge was found, and the
// result then has isGap set.
func (c *scanner) hit(s scan, steps []step, index int, expected float64) hit {
	if index < 0 {
		return hit{scan: s, position: expected, isGap: true}
	}
	c.steps++
	if steps[index].after > math.MaxUint8-1 || -steps[index].before > math.MaxUint8-1 {
		c.clipped++
	}
	return hit{scan: s, position: steps[index].at}
}

// sample reads the grey levels along scan line s into c.profile, one for each pixel, and stores their derivative in
// c.slope. For a dark object the levels are negated, so that the profile always rises on entering the object. The slope
// is 0 near both ends.
func (c *scanner) sample(s scan) {
	n := 0
	if s.to >= s.from {
		n = int(s.to-s.from) + 1
	}
	p := slices.Grow(c.profile[:0], n)[:n]
	c.frame.Profile(p, c.toFrame(s.at(s.from)), c.turn*s.direction, c.polarity)
	slope := slices.Grow(c.slope[:0], n)[:n]
	clear(slope)
	for i := margin; i < n-margin; i++ {
		slope[i] = p[i+2] + p[i+1] - p[i-1] - p[i-2]
	}
	c.profile = p
	c.slope = slope
}

// levelAt returns the interpolated grey level at p, which is in template coordinates. The level is negated if the
// object is dark.
func (c *scanner) levelAt(p point) float64 {
	at := c.toFrame(p)
	return c.polarity * c.frame.At(real(at), imag(at))
}

// place returns a box in frame coordinates around the given points, which are in template coordinates. The box has a
// margin, so that it is visible even for a single point.
func (c *scanner) place(points ...point) inspection.Box {
	const marginPx = 6
	var area inspection.Area
	for _, p := range points {
		area.Polygon = append(area.Polygon, pointOf(c.toFrame(p)))
	}
	b := area.Bounds()
	return inspection.Box{
		X1: max(math.Round(b.X1-marginPx), 0),
		Y1: max(math.Round(b.Y1-marginPx), 0),
		X2: min(math.Round(b.X2+marginPx), float64(c.frame.W)),
		Y2: min(math.Round(b.Y2+marginPx), float64(c.frame.H)),
	}
}

// extremes returns two opposite corners of e's bounding box, in template coordinates. The box is aligned with the
// frame's axes, not the template's.
func (c *scanner) extremes(e *edge) []point {
	if !e.seen.isCircle() {
		return e.ends[:]
	}
	corner := complex(e.seen.radius, e.seen.radius) / c.turn
	return []point{e.seen.centre - corner, e.seen.centre + corner}
}

func mix(a, b, share float64) float64 { return a + share*(b-a) }
