package gauge

import (
	"math"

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

// scanner gives access to a frame in template coordinates.
type scanner struct {
	frame vision.Raster
	// turn and shift are the rotation and translation that convert template coordinates to frame coordinates.
	turn, shift point
	// cell is the region's offset from the first region in its grid, if the recipe repeats the region, for example over
	// a tray of parts.
	cell point
	// lens corrects points for lens distortion. It is nil if no calibration is used.
	lens *inspection.Calibration
	// isInspecting is false for a proposal, which also looks at the edges that are too weak to be picked.
	isInspecting bool

	row []float64 // row is a buffer for one line of pixels.
}

func (c *scanner) toFrame(p point) point { return c.turn*p + c.shift }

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
