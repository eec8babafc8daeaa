package learn

import (
	"image"
	"image/draw"
	"math"

	"github.com/assay-vision/assay/inspection"
)

// Images are registered twice, each time as squares of so many cells a side.
const (
	coarseSide = 32
	fineSide   = 128
)

// maxShift bounds a motion, as a share of the image's sides. Further out, too little of the images overlaps.
const maxShift = 0.25

// plane is a grey image, stretched to a square. Its mean is 0 and its mean deviation 1, so lighting does not count.
type plane struct {
	side  int
	cells []float32
}

// newPlane resizes by area averaging.
func newPlane(im image.Image, side int) plane {
	size := im.Bounds().Size()
	grey := image.NewGray(image.Rectangle{Max: size})
	draw.Draw(grey, grey.Rect, im, im.Bounds().Min, draw.Src)

	// overlaps calls add with each pixel of a row or column of n that a cell covers, and with its share of the cell.
	overlaps := func(cell, n int, add func(pixel int, share float32)) {
		for px := cell * n / side; px*side < (cell+1)*n; px++ {
			add(px, float32(min((px+1)*side, (cell+1)*n)-max(px*side, cell*n))/float32(n))
		}
	}
	p := plane{side, make([]float32, side*side)}
	var mean, deviation float32
	for i := range p.cells {
		overlaps(i/side, size.Y, func(y int, height float32) {
			overlaps(i%side, size.X, func(x int, width float32) {
				p.cells[i] += width * height * float32(grey.Pix[y*grey.Stride+x])
			})
		})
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

// at interpolates bilinearly between the centres of cells. The border repeats outwards.
func (p plane) at(x, y float32) float32 {
	last := float32(p.side) - 1.001
	x = min(max(x, 0), last)
	y = min(max(y, 0), last)
	i := int(y)*p.side + int(x)
	fx := x - float32(int(x))
	fy := y - float32(int(y))
	top := p.cells[i] + fx*(p.cells[i+1]-p.cells[i])
	bottom := p.cells[i+p.side] + fx*(p.cells[i+p.side+1]-p.cells[i+p.side])
	return top + fy*(bottom-top)
}

// motion turns an image clockwise about its centre, and then shifts it by shares of its width and height.
type motion struct{ x, y, radians float64 }

// pose returns the motion of an image of a size in px.
func (m motion) pose(size image.Point) inspection.Pose {
	w := float64(size.X)
	h := float64(size.Y)
	p := inspection.Pose{Angle: math.Remainder(m.radians*180/math.Pi, 360)}
	centre := p.ToFrame(inspection.Point{X: w / 2, Y: h / 2})
	p.X = (0.5+m.x)*w - centre.X
	p.Y = (0.5+m.y)*h - centre.Y
	return p
}

// fit is a motion with the difference that remains.
type fit struct {
	motion
	cost float32
}

// registration finds the rigid motion that lays moving over fixed. size gives the true proportions of both.
type registration struct {
	fixed, moving plane
	size          image.Point
}

// try measures the mean absolute difference, which a defect disturbs less than a squared one.
func (r registration) try(m motion) fit {
	if max(math.Abs(m.x), math.Abs(m.y)) > maxShift {
		return fit{m, math.MaxFloat32}
	}
	side := r.fixed.side
	centre := float32(side-1) / 2
	sin, cos := math.Sincos(m.radians)
	aspect := float64(r.size.X) / float64(r.size.Y)
	along := float32(cos)
	xFromY := float32(sin / aspect)
	yFromX := float32(-sin * aspect)
	left := -centre - float32(m.x)*float32(side)
	top := -centre - float32(m.y)*float32(side)

	var sum float32
	for row := range side {
		y := top + float32(row)
		for column, want := range r.fixed.cells[row*side:][:side] {
			x := left + float32(column)
			d := want - r.moving.at(centre+along*x+xFromY*y, centre+yFromX*x+along*y)
			sum += math.Float32frombits(math.Float32bits(d) &^ (1 << 31))
		}
	}
	return fit{m, sum / float32(side*side)}
}

// searchCircle tries all angles, from the best fit that is not turned.
func (r registration) searchCircle(start fit) fit {
	const angles = 36
	best := start
	for i := 1; i < angles; i++ {
		// The image turns about its own centre, so the part's shift says little at another angle: try both.
		for _, m := range [...]motion{start.motion, {}} {
			m.radians += 2 * math.Pi * float64(i) / angles
			if f := r.descend(m, 0.5, 0.5); f.cost < best.cost {
				best = f
			}
		}
	}
	return r.descend(best.motion, 0.5, 0.25)
}

// descend is a compass search whose step halves from first to last, in cells.
func (r registration) descend(from motion, first, last float64) fit {
	const maxMoves = 16 // with one step
	best := r.try(from)
	for cells := first; cells >= last; cells /= 2 {
		step := cells / float64(r.fixed.side)
		turn := 3 * step // moves a point at a third of the side from the centre as far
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
