package count

import (
	"image"
	"math"
	"slices"
	"sync"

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
	// tiles has the background of each square of tileSide x tileSide cells, row by row.
	tiles    []groundTile
	tileSide int
	// either says by how much a cell exceeds or falls short of the background, in the colour channel in which it does so
	// most.
	either *image.Gray
	memory *arena // memory holds the cells and the planes.
}

// arena hands out buffers, and gives the same ones to its next user. Allocating and clearing them for each frame would
// also keep the garbage collector busy.
type arena struct {
	buffers [][]byte
	used    int
}

var arenas = sync.Pool{New: func() any { return new(arena) }}

// take returns a buffer that is not cleared.
func (a *arena) take(size int) []byte {
	if a.used == len(a.buffers) {
		a.buffers = append(a.buffers, nil)
	}
	if cap(a.buffers[a.used]) < size {
		a.buffers[a.used] = make([]byte, size)
	}
	a.used++
	return a.buffers[a.used-1][:size]
}

// release lets another map use m's memory. It is optional, and m must not be used afterwards.
func (m *contrastMap) release() {
	m.memory.used = 0
	arenas.Put(m.memory)
}

// newPlane returns an image with a pixel for each cell. The caller must write them all.
func (m *contrastMap) newPlane() *image.Gray {
	return &image.Gray{Pix: m.memory.take(m.size.X * m.size.Y), Stride: m.size.X, Rect: image.Rectangle{Max: m.size}}
}

// groundTile is the background of some cells, in the channel order of the cells.
type groundTile struct {
	colour [3]uint8
	luma   uint8
}

// reducedRegion reduces a region by about the factor `step`, and fits its background. The caller must call subtract.
func reducedRegion(crop inspection.Crop, step int) *contrastMap {
	frame, pose := crop.Frame()
	area := crop.Region().Rect()
	m := &contrastMap{size: image.Pt(max(area.Dx()/step, 1), max(area.Dy()/step, 1))}
	m.memory, _ = arenas.Get().(*arena)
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

// subtract fills in the contrasts. They refer to the light in which the background has the given colour.
func (m *contrastMap) subtract(inLight vision.Colour) {
	m.light = inLight.Luma()
	// The background changes slowly, so it is evaluated only once for each tile of a grid with this many columns.
	const columns = 128
	side := max(m.size.X/columns, 1)
	m.tileSide = side
	m.tiles = make([]groundTile, 0, (m.size.X/side+1)*(m.size.Y/side+1))
	for y := 0; y < m.size.Y; y += side {
		for x := 0; x < m.size.X; x += side {
			c := m.background.At(inspection.Point{X: float64(x) + float64(side)/2, Y: float64(y) + float64(side)/2})
			tile := groundTile{[3]uint8{uint8(c[0]), uint8(c[1]), uint8(c[2])}, uint8(c.Luma())}
			if !m.cells.RGB {
				slices.Reverse(tile.colour[:])
			}
			m.tiles = append(m.tiles, tile)
		}
	}
	m.either = m.contrasts(anyValue)
}

// contrastTable has the contrast for each difference between a channel and its background, from -255 to 255.
type contrastTable [2*math.MaxUint8 + 1]uint8

// contrastTable returns the table for a background with the given grey level, and for objects that look as the key
// `object` says.
func (m *contrastMap) contrastTable(ground uint8, object string) *contrastTable {
	// Below this grey level, a background says too little about the light to divide by it.
	const darkest = 32
	gain := max(m.light, darkest) << 8 / max(int(ground), darkest) // The gain has 8 binary places.
	var t contrastTable
	for difference := range math.MaxUint8 + 1 {
		contrast := uint8(min(difference*gain>>8, math.MaxUint8))
		if object != objectDark {
			t[math.MaxUint8+difference] = contrast
		}
		if object != objectBright {
			t[math.MaxUint8-difference] = contrast
		}
	}
	return &t
}

// contrasts computes each cell's contrast in the colour channel in which it is highest.
func (m *contrastMap) contrasts(object string) *image.Gray {
	plane := m.newPlane()
	var tables [math.MaxUint8 + 1]*contrastTable
	tiles := m.tiles
	for y := 0; y < m.size.Y; y += m.tileSide {
		for x := 0; x < m.size.X; x += m.tileSide {
			tile := tiles[0]
			tiles = tiles[1:]
			if tables[tile.luma] == nil {
				tables[tile.luma] = m.contrastTable(tile.luma, object)
			}
			var byValue [3]*[256]uint8
			for c, ground := range tile.colour {
				byValue[c] = (*[256]uint8)(tables[tile.luma][math.MaxUint8-ground:])
			}
			width := min(m.tileSide, m.size.X-x)
			for row := y; row < min(y+m.tileSide, m.size.Y); row++ {
				first := row*m.size.X + x
				highestOf(plane.Pix[first:first+width], m.cells.Pix[3*first:], byValue[0], byValue[1], byValue[2])
			}
		}
	}
	return plane
}

// highestOf sets each element of out to the highest of the table entries of a cell's three channels.
//
//go:noinline
func highestOf(out, cells []uint8, first, second, third *[256]uint8) {
	for i := range out {
		cell := cells[3*i : 3*i+3]
		out[i] = uint8(max(uint32(first[cell[0]]), uint32(second[cell[1]]), uint32(third[cell[2]])))
	}
}

// greyLevels returns the histogram of a sample of some cells.
func (m *contrastMap) greyLevels(cells vision.Region) *vision.Histogram {
	var h vision.Histogram
	red := 2
	if m.cells.RGB {
		red = 0
	}
	step := 1 + int(math.Sqrt(cells.Area()))/16 // A few thousand cells are enough.
	for _, r := range cells {
		for x := r.X1; x < r.X2; x += step {
			cell := m.cells.Pix[3*(r.Y*m.size.X+x):][:3]
			h[vision.Luma(int(cell[red]), int(cell[1]), int(cell[2-red]))]++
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

// plane returns the contrast of objects that look as the key `object` says. A red part on a green belt is both brighter
// and darker than the background, and a shadow is only darker.
func (m *contrastMap) plane(object string) *image.Gray {
	if object == objectBright || object == objectDark {
		return m.contrasts(object)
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
