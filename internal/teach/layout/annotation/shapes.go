package annotation

import (
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// rectangle returns the box with two opposite corners, which tools write in the order in which they were drawn.
func rectangle(x1, y1, x2, y2 number) Box {
	b := outline([]number{x1, y1, x2, y2})
	b.IsOutline = false
	return b
}

// outline returns the bounds of the points x1, y1, x2, y2 and so on.
func outline(xy []number) Box {
	var points inspection.Polygon
	for point := range slices.Chunk(xy[:len(xy)/2*2], 2) {
		points = append(points, inspection.Point{X: float64(point[0]), Y: float64(point[1])})
	}
	if len(points) == 0 {
		return Box{}
	}
	return Box{Box: points.Bounds(), IsOutline: true}
}

// line returns the bounds of a line through some points. The line is 1 px wide, so that a level crack has an area.
func line(xy []number) Box {
	b := outline(xy)
	if b.W() > 0 || b.H() > 0 {
		b.Box = inspection.Box{X1: b.X1 - 0.5, Y1: b.Y1 - 0.5, X2: b.X2 + 0.5, Y2: b.Y2 + 0.5}
	}
	return b
}

// turned returns the bounds of a box that is turned about its centre, by an angle in degrees.
func turned(b Box, degrees number) Box {
	if degrees != 0 && b.HasArea() {
		b.Box = b.Rotated(radians(degrees)).Bounds()
		b.IsOutline = true
	}
	return b
}

// ellipse returns the bounds of an ellipse with the centre x, y and two radii, which is turned by an angle in degrees.
func ellipse(x, y, rx, ry, degrees number) Box {
	sin, cos := math.Sincos(radians(degrees))
	dx := number(math.Hypot(float64(rx)*cos, float64(ry)*sin))
	dy := number(math.Hypot(float64(rx)*sin, float64(ry)*cos))
	return outline([]number{x - dx, y - dy, x + dx, y + dy})
}

func radians(degrees number) float64 { return float64(degrees) * math.Pi / 180 }

// Union returns the box around two boxes.
func Union(a, b inspection.Box) inspection.Box {
	return inspection.Box{X1: min(a.X1, b.X1), Y1: min(a.Y1, b.Y1), X2: max(a.X2, b.X2), Y2: max(a.Y2, b.Y2)}
}
