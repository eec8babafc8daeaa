package locate

import (
	"image"
	"iter"
	"math"
	"math/cmplx"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// foregroundCells is the part's length in cells of a Foreground, which is about the resolution of a surface model.
const foregroundCells = 220

// These distances from the part are in ten-thousandths of its length.
const (
	ownDistance   = 80  // Nearer edges are mostly the part's own outline.
	keepDistance  = 150 // Pixels up to keepDistance stay as they are.
	touchDistance = 235 // An edge that comes this near touches the part, whose shadow may hide the contact.
	fadeDistance  = 300 // From fadeDistance on, pixels are painted over completely.
)

// Foreground says which pixels of one frame a surface model sees if the recipe has paint_background. These are the
// silhouette, whatever touches the silhouette and has a sharp outline, and a margin with a soft edge. See ADR 0135.
// A Foreground is read-only, and does not refer to the frame's pixels.
type Foreground struct {
	origin    image.Point   // origin is the corner of the first cell, in px of the frame.
	pitch     int           // pitch is the side of a cell, in px.
	alpha     vision.Raster // alpha is 255 for a cell that is kept, and 0 for a cell that is painted.
	ground    vision.Colour
	fill      [3]vision.Raster // fill is the paint. See smoothFill.
	frameSize image.Point
}

// foregroundSearch is the state of newForeground. It reads only the cells that it needs, so a good frame costs little
// more than one walk around the part.
type foregroundSearch struct {
	Foreground
	frame    *vision.Raster
	w, h     int
	cellSize float64  // cellSize is the side of a cell, in the unit of keepDistance.
	nearness []uint16 // nearness is fadeDistance minus each cell's distance from the part, and at least 0.
	colours  []cellColour
}

// cellColour caches the mean colour of a cell.
type cellColour struct {
	r, g, b uint8
	isKnown bool
}

func (c cellColour) rgb() vision.Colour { return vision.Colour{int(c.r), int(c.g), int(c.b)} }

func newForeground(part *sighting) *Foreground {
	s := foregroundSearch{frame: &part.frame[0]}
	// The cells reach beyond the crop, because the outline of flash may close there.
	around := grown(inspection.Area{Polygon: part.silhouette.outline}.Bounds(), 2*cropMargin*part.body.length)
	crop := part.pose.BoxToFrame(inspection.BoxOf(part.bounds))
	area := wholePixels(around).Union(wholePixels(crop)).Intersect(s.frame.Bounds())
	s.origin = area.Min
	s.pitch = max(int(part.body.length/foregroundCells+0.5), 1)
	s.cellSize = 1e4 / max(part.body.length/float64(s.pitch), foregroundCells/2)
	s.w = (area.Dx() + s.pitch - 1) / s.pitch
	s.h = (area.Dy() + s.pitch - 1) / s.pitch
	s.nearness = make([]uint16, s.w*s.h)
	s.colours = make([]cellColour, s.w*s.h)

	rough := s.cellsOf(part.silhouette)
	s.addMargin(s.refined(rough, part))
	vision.Paint(s.nearness, s.w, rough.Region(), fadeDistance)
	s.ground = part.silhouette.ground.At(part.silhouette.centre)
	if edges := s.attachedEdges(s.measureBackground()); len(edges) > 0 {
		s.addEnclosed(edges)
	}
	s.alpha = vision.Raster{Pix: make([]byte, s.w*s.h), W: s.w, H: s.h, Channels: 1}
	for i, near := range s.nearness {
		s.alpha.Pix[i] = uint8(min(int(near)*math.MaxUint8/(fadeDistance-keepDistance), math.MaxUint8))
	}
	s.fill = s.smoothFill()
	s.frameSize = s.frame.Bounds().Size()
	return new(s.Foreground)
}

// cellsOf returns the cells whose centres lie on the silhouette.
func (s *foregroundSearch) cellsOf(part *silhouette) vision.Bitmap {
	cells := vision.NewBitmap(s.w, s.h)
	toCell := image.Pt(s.pitch/2, s.pitch/2).Sub(s.origin)
	for _, run := range part.cells {
		px := scaled(image.Rect(run.X1, run.Y, run.X2, run.Y+1), 1<<part.level).Add(toCell)
		r := image.Rectangle{Min: px.Min.Div(s.pitch), Max: px.Max.Div(s.pitch)}.Intersect(image.Rect(0, 0, s.w, s.h))
		for y := r.Min.Y; y < r.Max.Y; y++ {
			vision.Paint(cells.Set, s.w, vision.Region{{Y: y, X1: r.Min.X, X2: r.Max.X}}, true)
		}
	}
	return cells
}

// outlineOf yields the column and the row of each set cell that has an unset neighbour.
func outlineOf(cells vision.Bitmap) iter.Seq2[int, int] {
	return func(yield func(x, y int) bool) {
		for _, run := range cells.Region() {
			for x, y := run.X1, run.Y; x < run.X2; x++ {
				isInner := x > run.X1 && x < run.X2-1 && cells.Has(x, y-1) && cells.Has(x, y+1)
				if !isInner && !yield(x, y) {
					return
				}
			}
		}
	}
}

// refined thresholds the cells along the silhouette's outline again. The locator's own pixels are so coarse that the
// margin would have steps, which a model takes for defects.
func (s *foregroundSearch) refined(rough vision.Bitmap, part *sighting) vision.Bitmap {
	cells := rough.Clone()
	cutoff := int(part.blob.cutoff(part.silhouette.contrast))
	reach := 1 << part.silhouette.level / s.pitch
	for x, y := range outlineOf(rough) {
		at := s.origin.Add(image.Pt(x, y).Mul(s.pitch))
		ground := part.silhouette.ground.At(inspection.Point{X: float64(at.X), Y: float64(at.Y)})
		for v := max(y-reach, 0); v < min(y+reach+1, s.h); v++ {
			for u := max(x-reach, 0); u < min(x+reach+1, s.w); u++ {
				cells.Set[v*s.w+u] = s.colour(u, v).rgb().Distance(ground) > cutoff
			}
		}
	}
	return cells
}

// addMargin raises s.nearness around the given cells. It stamps a cone on each cell of their outline, which is
// much faster than a distance transform of all cells.
func (s *foregroundSearch) addMargin(cells vision.Bitmap) {
	reach := int(fadeDistance / s.cellSize)
	side := 2*reach + 1
	cone := make([]uint16, side*side)
	for i := range cone {
		cone[i] = uint16(max(fadeDistance-s.cellSize*math.Hypot(float64(i%side-reach), float64(i/side-reach)), 0))
	}
	for x, y := range outlineOf(cells) {
		left := max(x-reach, 0)
		for v := max(y-reach, 0); v < min(y+reach+1, s.h); v++ {
			row := s.nearness[v*s.w+left : v*s.w+min(x+reach+1, s.w)]
			for i, near := range cone[(v-y+reach)*side+left-x+reach:][:len(row)] {
				row[i] = max(row[i], near)
			}
		}
	}
}

// addEnclosed keeps the edges with a margin, and all that they enclose together with the part. The margin closes small
// gaps in an outline.
func (s *foregroundSearch) addEnclosed(edges []int) {
	cells := vision.NewBitmap(s.w, s.h)
	cells.Fill(edges)
	s.addMargin(cells)
	for i := range cells.Set {
		cells.Set[i] = s.distance(i) <= keepDistance
	}
	vision.Paint(s.nearness, s.w, cells.Region().FillUp(), fadeDistance)
}

func (s *foregroundSearch) distance(cell int) int { return fadeDistance - int(s.nearness[cell]) }

// measureBackground sets s.ground to the median colour of the cells beyond the margin, if there are any. It returns
// their median gradient, which measures the belt's texture.
func (s *foregroundSearch) measureBackground() (texture float64) {
	// The samples form a Fibonacci lattice. The few rows of a square grid could all fall between the ribs of a belt.
	const samples, stride = 377, 233
	var colours []vision.Colour
	var gradients []float64
	for i := range min(samples, len(s.nearness)) {
		if x, y := i*stride%samples*s.w/samples, i*s.h/samples; s.nearness[y*s.w+x] == 0 {
			colours = append(colours, s.colour(x, y).rgb())
			gradients = append(gradients, cmplx.Abs(s.gradient(x, y)))
		}
	}
	if len(colours) == 0 {
		return 0
	}
	s.ground = vision.MedianColour(colours)
	return vision.Quantile(gradients, 0.5)
}

// colour returns the mean colour of a cell's pixels.
func (s *foregroundSearch) colour(x, y int) cellColour {
	if mean := s.colours[y*s.w+x]; mean.isKnown {
		return mean
	}
	return s.measureCell(x, y)
}

func (s *foregroundSearch) measureCell(x, y int) cellColour {
	r := scaled(image.Rect(x, y, x+1, y+1), s.pitch).Add(s.origin).Intersect(s.frame.Bounds())
	red, green, blue := s.frame.Sum(r)
	weight := 1 / float32(r.Dx()*r.Dy())
	average := func(sum int) uint8 { return uint8(float32(sum)*weight + 0.5) }
	s.colours[y*s.w+x] = cellColour{average(red), average(green), average(blue), true}
	return s.colours[y*s.w+x]
}

// gradient applies the Prewitt operator to the channel that changes most. A step of height h has a gradient of h.
func (s *foregroundSearch) gradient(x, y int) complex128 {
	var red, green, blue image.Point
	for _, step := range neighbourhood {
		c := s.colour(min(max(x+step.X, 0), s.w-1), min(max(y+step.Y, 0), s.h-1))
		red = red.Add(step.Mul(int(c.r)))
		green = green.Add(step.Mul(int(c.g)))
		blue = blue.Add(step.Mul(int(c.b)))
	}
	best := red
	for _, g := range [...]image.Point{green, blue} {
		if g.X*g.X+g.Y*g.Y > best.X*best.X+best.Y*best.Y {
			best = g
		}
	}
	return complex(float64(best.X)/3, float64(best.Y)/3)
}

// isSharpEdge reports whether the gradient has a narrow peak of at least the given height at a cell. The slope of a
// soft shadow or stain has no such peak.
func (s *foregroundSearch) isSharpEdge(x, y int, least float64) bool {
	const halfWidth = 3
	g := s.gradient(x, y)
	height := cmplx.Abs(g)
	if height < least {
		return false
	}
	normal := times(g, 1/height)
	// at returns the slope across the edge, some cells before or behind the edge.
	at := func(cells float64) float64 {
		step := times(normal, cells)
		return real(s.gradient(x+int(math.Round(real(step))), y+int(math.Round(imag(step)))) * cmplx.Conj(normal))
	}
	const rounding = 0.01
	return height-(at(-halfWidth)+at(halfWidth))/2 >= max(least, height/2) &&
		height+rounding >= at(-1) && height+rounding >= at(1)
}

// attachedEdges follows the sharp edges that touch the part, as Canny's detector links edges, and returns their cells
// beyond keepDistance. Such edges outline pale flash, a thread or a clear piece, which the silhouette misses.
func (s *foregroundSearch) attachedEdges(texture float64) (edges []int) {
	const (
		faintest = 7   // An edge is at least this high, in grey values. Lower edges are mostly scuffs on the belt.
		safety   = 2.6 // It is also this many times as high as the belt's texture.
		reach    = 2   // The cells of one edge may lie this far apart.
		minCells = 4   // An edge with fewer cells beyond touchDistance is texture, or shows through the margin anyway.
		// Together, those cells must exceed the threshold by this many times the texture. Otherwise single knots of a
		// woven belt would be kept, and the model would learn that pale spots beside the part are normal.
		minExcess = 12
	)
	least := max(faintest, safety*texture)
	seen := make([]bool, len(s.nearness))
	var chain []int
	visit := func(x, y int) {
		if i := y*s.w + x; !seen[i] && s.distance(i) > ownDistance {
			if seen[i] = true; s.isSharpEdge(x, y, least) {
				chain = append(chain, i)
			}
		}
	}
	for start := range s.nearness {
		if d := s.distance(start); d <= ownDistance || d > touchDistance {
			continue
		}
		before := len(edges)
		far, excess := 0, 0.0
		for visit(start%s.w, start/s.w); len(chain) > 0; chain = chain[1:] {
			cell := chain[0]
			if s.distance(cell) > keepDistance {
				edges = append(edges, cell)
			}
			x, y := cell%s.w, cell/s.w
			if s.distance(cell) > touchDistance {
				far++
				excess += cmplx.Abs(s.gradient(x, y)) - safety*texture
			}
			for v := max(y-reach, 0); v < min(y+reach+1, s.h); v++ {
				for u := max(x-reach, 0); u < min(x+reach+1, s.w); u++ {
					visit(u, v)
				}
			}
		}
		if far < minCells || excess < minExcess*texture {
			edges = edges[:before]
		}
	}
	return edges
}
