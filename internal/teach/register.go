package teach

import (
	"image"
	"image/draw"
	"math"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// Images are aligned in two passes, first scaled to coarseSide x coarseSide pixels and then to fineSide x fineSide.
const (
	coarseSide = 32
	fineSide   = 128
)

// maxShift is the largest shift that is tried, as a fraction of the image size. With a larger shift, the images would
// overlap too little.
const maxShift = 0.25

// plane is a grey image resized to a square. It is normalised to mean 0 and mean absolute deviation 1, so that lighting
// does not affect comparisons.
type plane struct {
	side  int
	cells []float32
}

// newPlane converts an image to grey, resizes it to side x side by area averaging, and normalises its brightness and
// contrast.
func newPlane(im image.Image, side int) plane {
	size := im.Bounds().Size()
	grey := image.NewGray(image.Rectangle{Max: size})
	draw.Draw(grey, grey.Rect, im, im.Bounds().Min, draw.Src)

	p := plane{side, make([]float32, side*side)}
	var mean, deviation float32
	for i, v := range vision.ResizeArea(grey, float64(size.X)/float64(side), float64(size.Y)/float64(side)).Pix {
		p.cells[i] = float32(v)
		mean += p.cells[i] / float32(len(p.cells))
	}
	for _, v := range p.cells {
		deviation += max(v-mean, mean-v) / float32(len(p.cells))
	}
	for i, v := range p.cells {
		p.cells[i] = (v - mean) / max(deviation, 1)
	}
	return p
}

// motion is a clockwise rotation about the image's centre, followed by a shift in fractions of its width and height.
type motion struct{ x, y, radians float64 }

// pose converts the motion to a pose, for an image of the given size in px.
func (m motion) pose(size image.Point) inspection.Pose {
	w := float64(size.X)
	h := float64(size.Y)
	p := inspection.Pose{Angle: math.Remainder(m.radians*180/math.Pi, 360)}
	centre := p.ToFrame(inspection.Point{X: w / 2, Y: h / 2})
	p.X = (0.5+m.x)*w - centre.X
	p.Y = (0.5+m.y)*h - centre.Y
	return p
}

// fit is a candidate alignment of two images. Its cost measures how much the images still differ.
type fit struct {
	motion
	cost float32
}

// registration finds the shift and rotation that align the image `moving` with the image `fixed`. Both have been
// resized to squares, so the field `size` gives their original aspect ratio.
type registration struct {
	fixed, moving plane
	size          image.Point
}

// try measures how much the two images differ after applying m. It uses the mean absolute difference, because a defect
// would dominate the squared difference.
func (r registration) try(m motion) fit {
	if max(math.Abs(m.x), math.Abs(m.y)) > maxShift {
		return fit{m, math.MaxFloat32}
	}
	side := r.fixed.side
	centre := float32(side) / 2
	sin, cos := math.Sincos(m.radians)
	aspect := float64(r.size.X) / float64(r.size.Y)
	along := float32(cos)
	xFromY := float32(sin / aspect)
	yFromX := float32(-sin * aspect)
	left := 0.5 - centre - float32(m.x)*float32(side)
	top := 0.5 - centre - float32(m.y)*float32(side)

	var sum float32
	for row := range side {
		y := top + float32(row)
		for column, want := range r.fixed.cells[row*side:][:side] {
			x := left + float32(column)
			d := want - vision.Bilinear(r.moving.cells, side, side, centre+along*x+xFromY*y, centre+yFromX*x+along*y)
			sum += math.Float32frombits(math.Float32bits(d) &^ (1 << 31))
		}
	}
	return fit{m, sum / float32(side*side)}
}

// searchCircle tries rotations in steps of 10 degrees, and returns the best alignment. The argument `start` is the best
// alignment found before this search.
func (r registration) searchCircle(start fit) fit {
	const angles = 36
	best := start
	for i := 1; i < angles; i++ {
		// Rotating the image also moves an off-centre part, which can make the shift in `start` wrong. So try each
		// angle both with that shift and with none.
		for _, m := range [...]motion{start.motion, {}} {
			m.radians += 2 * math.Pi * float64(i) / angles
			if f := r.descend(m, 0.5, 0.5); f.cost < best.cost {
				best = f
			}
		}
	}
	return r.descend(best.motion, 0.5, 0.25)
}

// descend improves an alignment by trying small shifts and rotations, and keeping those that lower the cost. The step
// size starts at `first` and is halved down to `last`. Both are in pixels of the resized image.
func (r registration) descend(from motion, first, last float64) fit {
	const maxMoves = 16 // maxMoves limits the iterations at each step size.
	best := r.try(from)
	for cells := first; cells >= last; cells /= 2 {
		step := cells / float64(r.fixed.side)
		// Match the rotation step to the shift step. At a radius of a third of the image, a turn of 3*step radians
		// moves a point by `step`.
		turn := 3 * step
		for range maxMoves {
			before := best
			for _, d := range [...]motion{{x: step}, {x: -step}, {y: step}, {y: -step}, {radians: turn}, {radians: -turn}} {
				if f := r.try(motion{best.x + d.x, best.y + d.y, best.radians + d.radians}); f.cost < best.cost {
					best = f
				}
			}
			if best == before {
				break
			}
		}
	}
	return best
}
