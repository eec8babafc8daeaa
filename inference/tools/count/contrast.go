package count

import (
	"image"
	"math"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// contrastMap is a reduced copy of a region from which the fitted background has been subtracted. Its pixels are called
// cells, to tell them from the pixels of the frame.
type contrastMap struct {
	size   image.Point
	domain vision.Region // domain contains the cells whose centres lie in the region's polygon.
	// toFrame converts a point from cells to pixels of the frame. cellArea is the area of one cell, in square px.
	toFrame  func(inspection.Point) inspection.Point
	cellArea float64
	// background is the background's colour at the region's centre.
	background vision.Colour
	luma       *image.Gray
	// brighter and darker say by how much a cell exceeds or falls short of the background, in the colour channel in
	// which it does so most. A red part on a green belt has both, and a shadow is only darker. either is their maximum.
	brighter, darker, either *image.Gray
}

// contrastMapOf reduces a region by about the factor `step`, and subtracts its background. All differences are scaled to
// the light in which the background has the grey level `light`. If light is 0, the light at the region's centre is used.
func contrastMapOf(crop inspection.Crop, step, light int) *contrastMap {
	frame, pose := crop.Frame()
	area := crop.Region().Rect()
	m := &contrastMap{size: image.Pt(max(area.Dx()/step, 1), max(area.Dy()/step, 1))}
	scaleX := float64(area.Dx()) / float64(m.size.X)
	scaleY := float64(area.Dy()) / float64(m.size.Y)
	m.cellArea = scaleX * scaleY
	m.toFrame = func(p inspection.Point) inspection.Point {
		return pose.ToFrame(inspection.Point{X: float64(area.Min.X) + p.X*scaleX, Y: float64(area.Min.Y) + p.Y*scaleY})
	}
	polygon := inspection.Polygon(crop.Region().Polygon).Map(func(p inspection.Point) inspection.Point {
		return inspection.Point{X: (p.X - float64(area.Min.X)) / scaleX, Y: (p.Y - float64(area.Min.Y)) / scaleY}
	})
	for span := range (inspection.Area{Polygon: polygon}).Spans(image.Rectangle{Max: m.size}) {
		m.domain = append(m.domain, vision.Run{Y: span.Min.Y, X1: span.Min.X, X2: span.Max.X})
	}
	m.domain = vision.Union(m.domain)
	cells := m.sample(&frame, min(step, 2))
	background := fitBackground(cells, polygon)
	m.background = background.At(inspection.Point{X: float64(m.size.X) / 2, Y: float64(m.size.Y) / 2})
	if light == 0 {
		light = m.background.Luma()
	}
	m.subtract(&background, light)
	return m
}

// sample returns the cells in RGB. Each cell is the mean of n x n pixels, where n is 1 or 2.
func (m *contrastMap) sample(frame *inspection.Pixels, n int) *vision.Raster {
	cells := &vision.Raster{W: m.size.X, H: m.size.Y, Channels: 3, RGB: true}
	cells.Pix = make([]byte, 3*cells.W*cells.H)
	sums := make([]uint16, 3*cells.W)
	pitch := 1 / float64(n)
	shift := 2 * (n - 1) // Shifting a sum by this many bits divides it by n².
	for y := range cells.H {
		clear(sums)
		for k := range n * n {
			at := inspection.Point{X: (float64(k%n) + 0.5) * pitch, Y: float64(y) + (float64(k/n)+0.5)*pitch}
			p := m.toFrame(at)
			next := m.toFrame(inspection.Point{X: at.X + 1, Y: at.Y})
			dx, dy := next.X-p.X, next.Y-p.Y
			for x := 0; x < len(sums); x += 3 {
				r, g, b := frame.RGB(min(max(int(p.X), 0), frame.Width-1), min(max(int(p.Y), 0), frame.Height-1))
				sums[x] += uint16(r)
				sums[x+1] += uint16(g)
				sums[x+2] += uint16(b)
				p.X += dx
				p.Y += dy
			}
		}
		row := cells.Pix[y*len(sums):][:len(sums)]
		for i, sum := range sums {
			row[i] = uint8(sum >> shift)
		}
	}
	return cells
}

func (m *contrastMap) subtract(background *vision.Background, light int) {
	// Below this grey level, a background says too little about the light to divide by it.
	const darkest = 32
	// The background changes slowly, so it is evaluated only once for a stretch of cells.
	const stretches = 128
	whole := image.Rectangle{Max: m.size}
	m.luma = image.NewGray(whole)
	m.brighter = image.NewGray(whole)
	m.darker = image.NewGray(whole)
	m.either = image.NewGray(whole)
	cells := background.Frame[0].Pix
	stretch := max(m.size.X/stretches, 1)
	for y := range m.size.Y {
		for x := 0; x < m.size.X; x += stretch {
			ground := background.At(inspection.Point{X: float64(x) + float64(stretch)/2, Y: float64(y) + 0.5})
			gain := max(light, darkest) << 8 / max(ground.Luma(), darkest) // 8 binary places
			for i := y*m.size.X + x; i < y*m.size.X+min(x+stretch, m.size.X); i++ {
				c := vision.Colour{int(cells[3*i]), int(cells[3*i+1]), int(cells[3*i+2])}
				r, g, b := c[0]-ground[0], c[1]-ground[1], c[2]-ground[2]
				brighter := uint8(min(max(r, g, b, 0)*gain>>8, math.MaxUint8))
				darker := uint8(min(max(-r, -g, -b, 0)*gain>>8, math.MaxUint8))
				m.luma.Pix[i] = uint8(c.Luma())
				m.brighter.Pix[i] = brighter
				m.darker.Pix[i] = darker
				m.either.Pix[i] = max(brighter, darker)
			}
		}
	}
}

// plane returns the contrast of objects that look as the key `object` says.
func (m *contrastMap) plane(object string) *image.Gray {
	switch object {
	case objectBright:
		return m.brighter
	case objectDark:
		return m.darker
	}
	return m.either
}

// above returns the cells of the domain whose value in a plane exceeds a threshold.
func (m *contrastMap) above(plane *image.Gray, threshold float64) vision.Region {
	return m.domain.Select(plane, func(v uint8) bool { return float64(v) > threshold })
}

// areaOf returns the area of some cells, in square px.
func (m *contrastMap) areaOf(cells vision.Region) float64 { return cells.Area() * m.cellArea }

// border returns the outermost cells of the domain.
func (m *contrastMap) border() vision.Region {
	inner := vision.Region(nil).Complement(image.Rectangle{Max: m.size}.Inset(1))
	return m.domain.Difference(m.domain.Erode(1, m.size).Intersection(inner))
}

// outlineOf returns the outermost cells of a mask, except for those along the edges of the map.
func (m *contrastMap) outlineOf(mask vision.Region) vision.Region {
	return mask.Difference(mask.Erode(1, m.size))
}

// stepAt returns the height of the edge at a cell: the larger of the differences across the cell in x and in y, between
// the cells that lie `reach` to either side.
func stepAt(plane *image.Gray, x, y, reach int) int {
	size := plane.Rect.Size()
	at := func(x, y int) int {
		return int(plane.Pix[min(max(y, 0), size.Y-1)*plane.Stride+min(max(x, 0), size.X-1)])
	}
	across := at(x+reach, y) - at(x-reach, y)
	down := at(x, y+reach) - at(x, y-reach)
	return max(across, -across, down, -down)
}

func overlap(a, b vision.Region) bool { return len(a.Intersection(b)) > 0 }
