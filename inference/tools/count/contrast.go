package count

import (
	"image"
	"math"
	"slices"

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
	cells    *vision.Raster
	polygon  inspection.Polygon // polygon is the region's outline, in cells.
	// background is the fit that has been subtracted. The differences are scaled to the light in which the background has
	// the grey level `light`.
	background vision.Background
	light      int
	// brighter and darker say by how much a cell exceeds or falls short of the background, in the colour channel in
	// which it does so most. A red part on a green belt has both, and a shadow is only darker. either is their maximum.
	brighter, darker, either *image.Gray
}

// reducedRegion reduces a region by about the factor `step`, and fits its background. The caller must call subtract.
func reducedRegion(crop inspection.Crop, step int) *contrastMap {
	frame, pose := crop.Frame()
	area := crop.Region().Rect()
	m := &contrastMap{size: image.Pt(max(area.Dx()/step, 1), max(area.Dy()/step, 1))}
	scaleX := float64(area.Dx()) / float64(m.size.X)
	scaleY := float64(area.Dy()) / float64(m.size.Y)
	m.cellArea = scaleX * scaleY
	m.toFrame = func(p inspection.Point) inspection.Point {
		return pose.ToFrame(inspection.Point{X: float64(area.Min.X) + p.X*scaleX, Y: float64(area.Min.Y) + p.Y*scaleY})
	}
	m.polygon = inspection.Polygon(crop.Region().Polygon).Map(func(p inspection.Point) inspection.Point {
		return inspection.Point{X: (p.X - float64(area.Min.X)) / scaleX, Y: (p.Y - float64(area.Min.Y)) / scaleY}
	})
	m.domain = cellsOf(m.polygon, m.size)
	m.cells = m.sample(&frame, min(step, 2))
	m.background = fitBackground(m.cells, m.polygon)
	return m
}

// cellsOf returns the cells whose centres lie in a polygon, within a map of the given size.
func cellsOf(polygon inspection.Polygon, size image.Point) (cells vision.Region) {
	for span := range (inspection.Area{Polygon: polygon}).Spans(image.Rectangle{Max: size}) {
		cells = append(cells, vision.Run{Y: span.Min.Y, X1: span.Min.X, X2: span.Max.X})
	}
	return vision.Union(cells)
}

// atCentre returns the colour of a fitted background at the region's centre.
func (m *contrastMap) atCentre(b *vision.Background) vision.Colour {
	return b.At(inspection.Point{X: float64(m.size.X) / 2, Y: float64(m.size.Y) / 2})
}

// sample returns the cells, in the frame's channel order. Each cell is the mean of n x n pixels, where n is 1 or 2.
func (m *contrastMap) sample(frame *inspection.Pixels, n int) *vision.Raster {
	cells := &vision.Raster{W: m.size.X, H: m.size.Y, Channels: 3, RGB: !frame.BGR}
	cells.Pix = make([]byte, 3*cells.W*cells.H)
	samples := make([]byte, 3*cells.W)
	sums := make([]uint16, 3*cells.W)
	pitch := 1 / float64(n)
	for y := range cells.H {
		row := cells.Pix[y*len(sums):][:len(sums)]
		if n == 1 {
			m.sampleRow(row, frame, inspection.Point{X: 0.5, Y: float64(y) + 0.5})
			continue
		}
		clear(sums)
		for k := range n * n {
			from := inspection.Point{X: (float64(k%n) + 0.5) * pitch, Y: float64(y) + (float64(k/n)+0.5)*pitch}
			m.sampleRow(samples, frame, from)
			for i, v := range samples {
				sums[i] += uint16(v)
			}
		}
		for i, sum := range sums {
			row[i] = uint8(sum / 4)
		}
	}
	return cells
}

// sampleRow fills a row with three channels of the pixels that lie one cell apart, starting at a point in cells.
func (m *contrastMap) sampleRow(row []byte, frame *inspection.Pixels, from inspection.Point) {
	const bits = 32 // Positions are fixed-point numbers, because converting floats would take most of the time.
	first := m.toFrame(from)
	next := m.toFrame(inspection.Point{X: from.X + 1, Y: from.Y})
	x, y := int64(first.X*(1<<bits)), int64(first.Y*(1<<bits))
	dx, dy := int64((next.X-first.X)*(1<<bits)), int64((next.Y-first.Y)*(1<<bits))
	width, height, channels := frame.Width, frame.Height, frame.Channels
	if start := int(y>>bits)*width + int(x>>bits); channels == 3 && dx == 1<<bits && dy == 0 &&
		x >= 0 && y >= 0 && int(x>>bits)+len(row)/3 <= width && int(y>>bits) < height {
		copy(row, frame.Bytes[3*start:])
		return
	}
	pixels := frame.Bytes
	step := channels / 3 // A grey frame gives its one channel three times.
	for ; len(row) >= 3; row = row[3:] {
		at := (min(max(int(y>>bits), 0), height-1)*width + min(max(int(x>>bits), 0), width-1)) * channels
		row[0] = pixels[at]
		row[1] = pixels[at+step]
		row[2] = pixels[at+2*step]
		x += dx
		y += dy
	}
}

// subtract fills in the contrasts. They refer to the light in which the background has the given colour.
func (m *contrastMap) subtract(inLight vision.Colour) {
	m.light = inLight.Luma()
	// Below this grey level, a background says too little about the light to divide by it.
	const darkest = 32
	// The background changes slowly, so it is evaluated only once for each tile of a grid with this many columns.
	const columns = 128
	whole := image.Rectangle{Max: m.size}
	m.brighter = image.NewGray(whole)
	m.darker = image.NewGray(whole)
	m.either = image.NewGray(whole)
	side := max(m.size.X/columns, 1)
	for y := 0; y < m.size.Y; y += side {
		for x := 0; x < m.size.X; x += side {
			ground := m.background.At(
				inspection.Point{X: float64(x) + float64(side)/2, Y: float64(y) + float64(side)/2},
			)
			gain := max(m.light, darkest) << 8 / max(ground.Luma(), darkest)
			if !m.cells.RGB {
				slices.Reverse(ground[:])
			}
			m.subtractTile(image.Rect(x, y, x+side, y+side).Intersect(whole), ground, gain)
		}
	}
}

// subtractTile fills in the contrasts of a tile. The gain is a fixed-point number with 8 binary places.
func (m *contrastMap) subtractTile(tile image.Rectangle, ground vision.Colour, gain int) {
	for y := tile.Min.Y; y < tile.Max.Y; y++ {
		first := y*m.size.X + tile.Min.X
		brighter := m.brighter.Pix[first:][:tile.Dx()]
		darker := m.darker.Pix[first:][:len(brighter)]
		either := m.either.Pix[first:][:len(brighter)]
		cells := m.cells.Pix[3*first:]
		for i := range brighter {
			cell := cells[3*i : 3*i+3]
			a, b, c := int(cell[0])-ground[0], int(cell[1])-ground[1], int(cell[2])-ground[2]
			up := min(max(a, b, c, 0)*gain>>8, math.MaxUint8)
			down := min(-min(a, b, c, 0)*gain>>8, math.MaxUint8)
			brighter[i] = uint8(up)
			darker[i] = uint8(down)
			either[i] = uint8(max(up, down))
		}
	}
}

// greyLevels returns the histogram of a sample of some cells.
func (m *contrastMap) greyLevels(cells vision.Region) *vision.Histogram {
	var h vision.Histogram
	pyramid := vision.Pyramid{*m.cells}
	step := 1 + int(math.Sqrt(cells.Area()))/16 // A few thousand cells are enough.
	for _, r := range cells {
		for x := r.X1; x < r.X2; x += step {
			h[pyramid.Colour(0, x, r.Y).Luma()]++
		}
	}
	return &h
}

// relit returns the grey level that something at a cell would have in the light m.light. The result is 1 to 255.
func (m *contrastMap) relit(grey uint8, at inspection.Point) float64 {
	const darkest = 16 // Below this grey level, a background says too little about the light.
	gain := float64(max(m.light, darkest)) / float64(max(m.background.At(at).Luma(), darkest))
	return min(max(gain*float64(grey), 1), math.MaxUint8)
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
