package taught

import (
	"image"
	"math"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

const (
	// gridSide is the width and height to which an image is shrunk before searching for the part's outline. Shrinking
	// removes fine texture.
	gridSide = 64
	// minEdge is the smallest difference in a colour channel (0..255) that counts as an edge.
	minEdge = 10
	// edgeOverGround is the minimum ratio of an edge's gradient to the background's gradient. The background's gradient
	// is the median along the image's border.
	edgeOverGround = 4
	// minEdgeCells is the smallest number of connected edge pixels, in the shrunken image, that can belong to a part.
	// Smaller groups are ignored as specks.
	minEdgeCells = 24
	// A background counts as varying if its standard deviation across images reaches minVariation grey levels.
	minVariation = 6
)

// Silhouette is the rough outline of the part in one image. It is found from edges alone, and so needs no template. It
// is unreliable if the background has edges as strong as the part's.
type Silhouette struct {
	// Hull is the convex hull of the detected edges, in coordinates normalised to 0..1. It is nil if there are no
	// edges.
	Hull inspection.Polygon
	// ground measures the background's texture, as the median gradient along the image's border.
	ground float64
	cells  [][3]float64 // cells contains the RGB pixels of the shrunken image, row by row.
}

// SilhouetteOf finds the part in an image of any size.
func SilhouetteOf(im *image.NRGBA) Silhouette {
	s := Silhouette{cells: shrink(im)}
	gradients := make([]float64, len(s.cells))
	var border []float64
	for i := range gradients {
		x := i % gridSide
		y := i / gridSide
		for c := range 3 {
			dx := s.cells[cellAt(x+1, y)][c] - s.cells[cellAt(x-1, y)][c]
			dy := s.cells[cellAt(x, y+1)][c] - s.cells[cellAt(x, y-1)][c]
			gradients[i] = max(gradients[i], math.Hypot(dx, dy))
		}
		if min(x, y, gridSide-1-x, gridSide-1-y) == 1 {
			border = append(border, gradients[i])
		}
	}
	s.ground = vision.Median(border)
	level := max(minEdge, edgeOverGround*s.ground)
	var edges []inspection.Point
	for i := range gradients {
		if group := takeConnected(gradients, level, i); len(group) >= minEdgeCells && !alongBorder(group) {
			edges = append(edges, group...)
		}
	}
	if len(edges) > 0 {
		s.Hull = inspection.ConvexHull(edges)
	}
	return s
}

// alongBorder reports whether a group of edge points touches the image's border and stays near that border. Such edges
// usually belong to the conveyor rather than to the part.
func alongBorder(edges inspection.Polygon) bool {
	const touch, near = 1. / gridSide, 0.25
	b := edges.Bounds()
	hugs := func(from, to float64) bool { return from < touch && to < near || to > 1-touch && from > 1-near }
	return hugs(b.X1, b.X2) || hugs(b.Y1, b.Y2)
}

// takeConnected flood-fills from start over the cells whose value is at least level. It sets those values to 0, and
// returns the cells' centres.
func takeConnected(values []float64, level float64, start int) (centres []inspection.Point) {
	for queue := []int{start}; len(queue) > 0; queue = queue[1:] {
		if i := queue[0]; values[i] >= level {
			values[i] = 0
			centres = append(centres, cellCentre(i))
			for neighbour := range 9 {
				queue = append(queue, cellAt(i%gridSide+neighbour%3-1, i/gridSide+neighbour/3-1))
			}
		}
	}
	return centres
}

// cellAt returns the index of a cell, clamping the coordinates to the grid.
func cellAt(x, y int) int { return min(max(y, 0), gridSide-1)*gridSide + min(max(x, 0), gridSide-1) }

func cellCentre(i int) inspection.Point {
	row := i / gridSide
	return inspection.Point{X: (float64(i%gridSide) + 0.5) / gridSide, Y: (float64(row) + 0.5) / gridSide}
}

func shrink(im *image.NRGBA) [][3]float64 {
	cells := make([][3]float64, gridSide*gridSide)
	span := func(cell, side int) (from, to int) {
		from = cell * side / gridSide
		return from, max((cell+1)*side/gridSide, from+1)
	}
	for i := range cells {
		left, right := span(i%gridSide, im.Rect.Dx())
		top, bottom := span(i/gridSide, im.Rect.Dy())
		for y := top; y < bottom; y++ {
			for x := left; x < right; x++ {
				for c := range 3 {
					cells[i][c] += float64(im.Pix[im.PixOffset(x, y)+c]) / float64((right-left)*(bottom-top))
				}
			}
		}
	}
	return cells
}

// OnBackground reports whether the images show parts against a background, rather than a surface that fills the image.
// Most outlines must have a similar area, and the images' borders must be mostly smooth. This keeps surface texture,
// such as a screw's thread, from being mistaken for an outline.
func OnBackground(all []Silhouette) bool {
	const minArea, maxArea, maxSpread = 0.02, 0.85, 1.6
	areas := make([]float64, len(all))
	grounds := make([]float64, len(all))
	for i, s := range all {
		grounds[i] = s.ground
		areas[i] = math.Abs(s.Hull.Area())
	}
	small := vision.Linear.Quantile(areas, 0.2)
	large := vision.Linear.Quantile(areas, 0.8)
	return small > minArea && large < maxArea && large < maxSpread*small && vision.Median(grounds) < minEdge
}

// ProposeOutline returns a convex polygon around all the silhouettes, with a margin, so that the background outside it
// can be ignored. Coordinates range from 0 to 1. It returns nil if that would not help, because little background is
// left or it is the same in every image.
func ProposeOutline(all []Silhouette) inspection.Polygon {
	const sides, margin, minBackground = 16, 0.02, 0.05
	outline := inspection.Box{X2: 1, Y2: 1}.Polygon()
	// Start with the whole image. From each of 16 directions, cut off the area that no part reaches.
	for side := range sides {
		sin, cos := math.Sincos(2 * math.Pi * float64(side) / sides)
		reach := -2.0
		for _, s := range all {
			for _, p := range s.Hull {
				reach = max(reach, p.X*cos+p.Y*sin+margin)
			}
		}
		halfPlane := inspection.Box{X1: -3, Y1: -3, X2: reach, Y2: 3}.Polygon()
		outline = halfPlane.Map(func(p inspection.Point) inspection.Point {
			return inspection.Point{X: p.X*cos - p.Y*sin, Y: p.X*sin + p.Y*cos}
		}).Clip(outline)
	}
	var deviations []float64
	greys := make([]float64, len(all))
	for i := range gridSide * gridSide {
		if len(outline) == 0 || (inspection.Area{Polygon: outline}).Contains(cellCentre(i)) {
			continue
		}
		for k, s := range all {
			greys[k] = (s.cells[i][0] + s.cells[i][1] + s.cells[i][2]) / 3
		}
		_, deviation := Spread(greys)
		deviations = append(deviations, deviation)
	}
	if float64(len(deviations)) < minBackground*gridSide*gridSide || vision.Linear.Quantile(deviations, 0.75) < minVariation {
		return nil
	}
	return outline
}
