package graph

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
	// edgeOverGround is the minimum ratio of an edge's gradient to the background's gradient.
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
	Hull   inspection.Polygon
	ground float64       // ground is the background's texture: the median gradient where vision.Background fits.
	cells  vision.Raster // cells is the shrunken image.
}

// SilhouetteOf finds the part in an image of any size.
func SilhouetteOf(im *image.NRGBA) Silhouette {
	full := vision.Raster{W: im.Rect.Dx(), H: im.Rect.Dy(), Channels: 3, RGB: true}
	for i := range full.W * full.H {
		full.Pix = append(full.Pix, im.Pix[i/full.W*im.Stride+i%full.W*4:][:3]...)
	}
	small := vision.Pyramid{full.Shrink(float64(full.W)/gridSide, float64(full.H)/gridSide)}
	ground := vision.FitBackground(small, 0, nil, true)
	at := func(x, y int) vision.Colour { return small.ColourAt(0, inspection.Point{X: float64(x), Y: float64(y)}) }
	gradient := func(i int) float64 {
		x, y := i%gridSide, i/gridSide
		return math.Hypot(float64(at(x+1, y).Distance(at(x-1, y))), float64(at(x, y+1).Distance(at(x, y-1))))
	}
	onGround := []float64{0}
	for i, difference := range ground.Subtract(0, small[0].Bounds(), nil).Pix {
		if int(difference) <= 2*ground.Noise+1 {
			onGround = append(onGround, gradient(i))
		}
	}
	s := Silhouette{cells: small[0], ground: vision.Median(onGround)}
	level := max(minEdge, edgeOverGround*s.ground)
	isEdge := vision.BitmapOf(gridSide, gridSide, func(i int) bool { return gradient(i) >= level })
	for _, edge := range isEdge.Region().Components8() {
		var ends inspection.Polygon
		for _, run := range edge {
			ends = append(ends, cellCentre(run.Y*gridSide+run.X1), cellCentre(run.Y*gridSide+run.X2-1))
		}
		if edge.Area() >= minEdgeCells && !alongBorder(ends) {
			s.Hull = inspection.ConvexHull(append(ends, s.Hull...))
		}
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

func cellCentre(i int) inspection.Point {
	row := i / gridSide
	return inspection.Point{X: (float64(i%gridSide) + 0.5) / gridSide, Y: (float64(row) + 0.5) / gridSide}
}

// OnBackground reports whether the images show parts against a background, rather than a surface that fills the image.
// Most outlines must have a similar area, and the background must be mostly smooth. This keeps surface texture,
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
			greys[k] = s.cells.Grey(i)
		}
		_, deviation := Spread(greys)
		deviations = append(deviations, deviation)
	}
	if float64(len(deviations)) < minBackground*gridSide*gridSide ||
		vision.Linear.Quantile(deviations, 0.75) < minVariation {
		return nil
	}
	return outline
}
