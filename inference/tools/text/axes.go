package text

import (
	"image"
	"math"
	"math/cmplx"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// boxHeight is the height of a region in search pixels. The search scales the frame accordingly, so that neither its
// rules nor its cost depend on the camera's resolution.
const boxHeight = 28

// axes is a coordinate system in search pixels. Its origin is the middle of a region, and x runs in the reading
// direction. Points are written as complex numbers x + iy, so that a multiplication turns and scales them.
type axes struct {
	origin, step complex128 // the origin, and one search pixel along x, in pixels of the frame
	halfWidth    float64    // half of the region's length in the reading direction
}

func axesOf(g inspection.Region, pose inspection.Pose, quarterTurns int) axes {
	b := inspection.BoxOf(g.Rect())
	width, height := b.X2-b.X1, b.Y2-b.Y1
	if quarterTurns%2 == 1 {
		width, height = height, width
	}
	// A region that is too slim for the recogniser counts as higher, which limits the memory that a search needs.
	scale := max(height, width*inputHeight/maxInputWidth) / boxHeight
	middle := pose.ToFrame(inspection.Point{X: (b.X1 + b.X2) / 2, Y: (b.Y1 + b.Y2) / 2})
	return axes{
		origin:    complex(middle.X, middle.Y),
		step:      complex(scale, 0) * rotation(pose.Angle+90*float64(quarterTurns)),
		halfWidth: width / scale / 2,
	}
}

func rotation(degrees float64) complex128 { return cmplx.Rect(1, degrees*math.Pi/180) }

func pointOf(p complex128) inspection.Point { return inspection.Point{X: real(p), Y: imag(p)} }

func (a axes) scale() float64 { return cmplx.Abs(a.step) }

func (a axes) toFrame(p complex128) complex128 { return a.origin + p*a.step }

func (a axes) fromFrame(p inspection.Point) inspection.Point {
	return pointOf((complex(p.X, p.Y) - a.origin) / a.step)
}

// placement is a rectangle at any angle, given by a corner and two sides in pixels of the frame.
type placement struct{ corner, along, down complex128 }

// placeRegion returns the placement of a region whose line is read as it was drawn.
func placeRegion(region image.Rectangle, pose inspection.Pose, quarterTurns int) placement {
	corners := inspection.BoxArea(inspection.BoxOf(region)).Polygon
	at := func(i int) complex128 {
		p := pose.ToFrame(corners[(i+quarterTurns)%4])
		return complex(p.X, p.Y)
	}
	return placement{at(0), at(1) - at(0), at(3) - at(0)}
}

// toFrame maps a point whose coordinates run from 0 to 1 along the sides of the rectangle.
func (p placement) toFrame(q inspection.Point) inspection.Point {
	return pointOf(p.corner + complex(q.X, 0)*p.along + complex(q.Y, 0)*p.down)
}

// sample returns the rectangle as an upright grey image of w x h pixels. When it shrinks the frame, it averages several
// samples for each pixel, so that small dots are not lost.
func (p placement) sample(frame *vision.Raster, w, h int) *vision.Raster {
	n := min(int(cmplx.Abs(p.down)/float64(h)/1.5)+1, 3)
	along, down := p.along/complex(float64(n*w), 0), p.down/complex(float64(n*h), 0)
	out := &vision.Raster{Pix: make([]byte, w*h), W: w, H: h, Channels: 1}
	samples, sums := make([]float64, w), make([]float64, w)
	for y := range h {
		clear(sums)
		for i := range n * n {
			from := p.corner + complex(float64(i%n)+0.5, 0)*along + complex(float64(n*y+i/n)+0.5, 0)*down
			frame.Profile(samples, from, along*complex(float64(n), 0), 1/float64(n*n))
			for x, value := range samples {
				sums[x] += value
			}
		}
		for x, sum := range sums {
			out.Pix[y*w+x] = byte(sum + 0.5)
		}
	}
	return out
}
