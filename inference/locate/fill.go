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
	const weight = 1 / (4 + 1.0/(fillDecay*fillDecay))
	for sweep := range fillSweeps {
		for y := 1; y < h-1; y++ {
			for i := y*w + 1; i < (y+1)*w-1; i++ {
				if rimCells[i] > 0 && sweep < fillSweeps-1 { // The last sweep smooths the rim too.
					continue
				}
				for k := range fill {
					offsets[i][k] = weight * (offsets[i-1][k] + offsets[i+1][k] + offsets[i-w][k] + offsets[i+w][k])
				}
			}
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

// fillRow writes the paint into a raster of one row, in blocks of `side` px. The centre of block i lies at
// from + i*step, in cells. samples is scratch space with three values for each block.
func (f *Foreground) fillRow(row vision.Raster, side int, from, step complex128, samples []float64) {
	blocks := len(samples) / len(f.fill)
	from = times(from, 1.0/fillPitch) + complex(fillPadding, fillPadding)
	for k := range f.fill {
		f.fill[k].Profile(samples[k*blocks:][:blocks], from, times(step, 1.0/fillPitch), 1)
	}
	n := row.Channels
	for i := range blocks {
		colour := vision.Colour{int(samples[i] + 0.5), int(samples[blocks+i] + 0.5), int(samples[2*blocks+i] + 0.5)}
		if n == 1 {
			colour[0] = colour.Luma()
		} else if !row.RGB {
			colour[0], colour[2] = colour[2], colour[0]
		}
		for x := i * side; x < min((i+1)*side, row.W); x++ {
			for k := range n {
				row.Pix[x*n+k] = uint8(colour[k])
			}
		}
	}
}
