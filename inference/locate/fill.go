package locate

import (
	"math"

	"github.com/assay-vision/assay/inference/vision"
)

// These constants describe the coarse grid of Foreground.fill.
const (
	fillPitch   = 4 // fillPitch is the distance between two nodes, in cells.
	fillPadding = 6 // The grid reaches this many nodes beyond the cells, so that a shadow can fade beyond the frame.
	fillDecay   = 6 // A shadow fades to 37 % within this many nodes, which is 11 % of the part's length.
	fillSweeps  = 40
)

// smoothFill returns the red, green and blue of the paint. The paint begins with the shade at the margin's rim, and
// fades from there into the background's colour. A flat colour would cut through the part's shadow, and a model would
// take that ragged edge for a defect. The method is inpainting by the screened Poisson equation, with Gauss-Seidel
// sweeps. It reads no pixel beyond the margin, so dirt there has no effect.
func (s *foregroundSearch) smoothFill() (fill [3]vision.Raster) {
	w := s.w/fillPitch + 2*fillPadding
	h := s.h/fillPitch + 2*fillPadding
	offsets := make([][3]float32, w*h) // Each node's difference from the background's colour.
	rimCells := make([]float32, w*h)
	for i := range s.nearness {
		if d := s.distance(i); d <= keepDistance || d == fadeDistance {
			continue
		}
		x, y := i%s.w, i/s.w
		node := (y/fillPitch+fillPadding)*w + x/fillPitch + fillPadding
		rimCells[node]++
		for k, v := range s.colour(x, y).rgb() {
			offsets[node][k] += (float32(v-s.ground[k]) - offsets[node][k]) / rimCells[node]
		}
	}
	for sweep := range fillSweeps {
		if sweep == fillSweeps-1 {
			clear(rimCells) // The last sweep smooths the rim too.
		}
		for y := 1; y < h-1; y++ {
			relax(offsets[(y-1)*w:], offsets[y*w:][:w], offsets[(y+1)*w:], rimCells[y*w:])
		}
	}
	for k := range fill {
		fill[k] = vision.Raster{Pix: make([]byte, w*h), W: w, H: h, Channels: 1}
		for i, offset := range offsets {
			fill[k].Pix[i] = uint8(min(float32(s.ground[k])+offset[k]+0.5, math.MaxUint8))
		}
	}
	return fill
}

// relax is a Gauss-Seidel sweep over one row of nodes, which leaves the nodes on the rim as they are. Each node must
// wait for its left neighbour, so that neighbour stays in registers and is added last.
func relax(above, row, below [][3]float32, rimCells []float32) {
	const weight = 1 / (4 + 1.0/(fillDecay*fillDecay))
	above, below, rimCells = above[:len(row)], below[:len(row)], rimCells[:len(row)]
	var r, g, b float32
	for x := 1; x < len(row)-1; x++ {
		node := &row[x]
		if rimCells[x] > 0 {
			r, g, b = node[0], node[1], node[2]
			continue
		}
		up, down, right := &above[x], &below[x], &row[x+1]
		r = weight * (up[0] + down[0] + right[0] + r)
		g = weight * (up[1] + down[1] + right[1] + g)
		b = weight * (up[2] + down[2] + right[2] + b)
		node[0], node[1], node[2] = r, g, b
	}
}
