package count

import (
	"encoding/binary"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// sample returns the cells, in the frame's channel order. Each cell is the mean of n x n pixels, where n is 1 or 2.
func (m *contrastMap) sample(frame *inspection.Pixels, n int) *vision.Raster {
	cells := &vision.Raster{W: m.size.X, H: m.size.Y, Channels: 3, RGB: !frame.BGR}
	cells.Pix = m.memory.take(3 * cells.W * cells.H)
	s := sampler{frame: frame, offsets: make([][4]int32, cells.W)}
	pitch := 1 / float64(n)
	for y := range cells.H {
		var lines [4]sampleLine
		for k := range n * n {
			from := inspection.Point{X: (float64(k%n) + 0.5) * pitch, Y: float64(y) + (float64(k/n)+0.5)*pitch}
			lines[k] = lineThrough(m.toFrame(from), m.toFrame(inspection.Point{X: from.X + 1, Y: from.Y}))
		}
		s.sampleRow(cells.Pix[3*y*cells.W:][:3*cells.W], lines[:n*n])
	}
	return cells
}

// fixedBits is the number of binary places of a sampleLine. Converting floats would take most of the time.
const fixedBits = 32

// sampleLine is a row of points that lie one cell apart, in pixels of the frame.
type sampleLine struct{ x, y, dx, dy int64 }

func lineThrough(first, next inspection.Point) sampleLine {
	const one = 1 << fixedBits
	return sampleLine{
		x: int64(first.X * one), dx: int64((next.X - first.X) * one),
		y: int64(first.Y * one), dy: int64((next.Y - first.Y) * one),
	}
}

// sampler fills rows of cells. Unless the region is rotated, most rows take their pixels from the same columns, so the
// sampler computes their offsets only once.
type sampler struct {
	frame *inspection.Pixels
	// offsets has the places of each cell's pixels, in bytes from the start of a row of the frame. They were computed for
	// `lines`, whose y is relative to that row.
	offsets [][4]int32
	lines   [4]sampleLine
	isValid bool
}

// sampleRow fills a row of cells with the means of one or four lines. A grey frame gives its channel three times.
func (s *sampler) sampleRow(row []byte, lines []sampleLine) {
	frame := s.frame
	top := s.makeRelative(lines)
	pixels := frame.Bytes[top*frame.Width*frame.Channels:]
	if l := lines[0]; len(lines) == 1 && frame.Channels == 3 && l.dx == 1<<fixedBits && l.dy == 0 &&
		l.x >= 0 && int(l.x>>fixedBits)+len(row)/3 <= frame.Width {
		copy(row, pixels[3*(l.x>>fixedBits):])
		return
	}
	for k, l := range lines {
		if !s.isValid || l != s.lines[k] {
			s.locate(k, l)
		}
	}
	s.isValid = true
	switch {
	case len(lines) == 1:
		gatherOne(row, pixels, s.offsets, int32(frame.Channels/3))
	case frame.Channels == 1:
		gatherGrey(row, pixels, s.offsets)
	default:
		gatherColour(row, pixels, s.offsets)
	}
}

// makeRelative returns the first row of the frame that horizontal lines touch, and subtracts it from them. It returns 0
// for other lines.
func (s *sampler) makeRelative(lines []sampleLine) (top int) {
	rowOf := func(l sampleLine) int { return min(max(int(l.y>>fixedBits), 0), s.frame.Height-1) }
	top = s.frame.Height
	for _, l := range lines {
		if l.dy != 0 {
			return 0
		}
		top = min(top, rowOf(l))
	}
	for k, l := range lines {
		lines[k].y = int64(rowOf(l)-top) << fixedBits
	}
	return top
}

// locate computes the offsets of the k-th pixel of each cell. A point outside the frame gets the nearest pixel.
func (s *sampler) locate(k int, l sampleLine) {
	s.lines[k] = l
	width, height, channels := s.frame.Width, s.frame.Height, s.frame.Channels
	for i := range s.offsets {
		at := min(max(int(l.y>>fixedBits), 0), height-1)*width + min(max(int(l.x>>fixedBits), 0), width-1)
		s.offsets[i][k&3] = int32(at * channels)
		l.x += l.dx
		l.y += l.dy
	}
}

func gatherOne(row, pixels []byte, offsets [][4]int32, channelStep int32) {
	for i := range offsets {
		at := offsets[i][0]
		cell := row[3*i : 3*i+3]
		cell[0] = pixels[at]
		cell[1] = pixels[at+channelStep]
		cell[2] = pixels[at+2*channelStep]
	}
}

func gatherGrey(row, pixels []byte, offsets [][4]int32) {
	for i := range offsets {
		at := &offsets[i]
		mean := byte((uint(pixels[at[0]]) + uint(pixels[at[1]]) + uint(pixels[at[2]]) + uint(pixels[at[3]])) / 4)
		cell := row[3*i : 3*i+3]
		cell[0] = mean
		cell[1] = mean
		cell[2] = mean
	}
}

func gatherColour(row, pixels []byte, offsets [][4]int32) {
	// Each pixel is loaded as a word, whose first and third channel are then summed with one addition.
	const outer, middle = 0xff00ff, 0xff00
	for i := range offsets {
		at := &offsets[i]
		a, b, c, d := wordAt(pixels, at[0]), wordAt(pixels, at[1]), wordAt(pixels, at[2]), wordAt(pixels, at[3])
		sum := a&outer + b&outer + c&outer + d&outer
		cell := row[3*i : 3*i+3]
		cell[0] = byte(sum >> 2)
		cell[1] = byte((a&middle + b&middle + c&middle + d&middle) >> 10)
		cell[2] = byte(sum >> 18)
	}
}

// wordAt returns a pixel's three channels in the low bytes of a word.
func wordAt(pixels []byte, offset int32) uint32 {
	at := uint(uint32(offset))
	if at+4 <= uint(len(pixels)) {
		return binary.LittleEndian.Uint32(pixels[at : at+4])
	}
	return uint32(pixels[at]) | uint32(pixels[at+1])<<8 | uint32(pixels[at+2])<<16
}
