//go:build gocv_specific_modules

package imaging

/*
#cgo CFLAGS: -O3
#cgo LDFLAGS: -lm
#include "bicubic.h"
*/
import "C"

import (
	"fmt"
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// Warp cuts an area out of frame, rotates it upright and stores it in p. area is in template coordinates, and pose is
// the part's pose in the frame. With the zero pose, the pixels are simply copied.
//
// frame is not modified. The error wraps inspection.ErrInvalid if frame was not decoded at full scale, the area is
// empty, or the pose is not finite.
func (p *Image) Warp(frame *Image, area image.Rectangle, pose inspection.Pose, backdrop Backdrop) error {
	return p.WarpBinned(frame, area, pose, backdrop, 1)
}

// WarpBinned is like Warp, but shrinks the result by `binning`, which comes from Spec.Binning. It first averages blocks
// of the frame, so that no pixel is skipped. The result covers exactly the area, and Fill treats it as an image of the
// area's size, so a model's boxes need no correction.
func (p *Image) WarpBinned(
	frame *Image, area image.Rectangle, pose inspection.Pose, backdrop Backdrop, binning int,
) error {
	if area.Empty() || len(frame.buf) == 0 || frame.w != frame.frameW || frame.h != frame.frameH {
		return fmt.Errorf("%w: area %v of a frame of %d x %d px that was decoded as %d x %d",
			inspection.ErrInvalid, area, frame.frameW, frame.frameH, frame.w, frame.h)
	}
	if reach := math.Abs(pose.X) + math.Abs(pose.Y) + math.Abs(pose.Angle); !(reach < math.MaxInt32) {
		return fmt.Errorf("%w: pose %+v is not finite, or far from any frame", inspection.ErrInvalid, pose)
	}
	size := binnedSize(area.Size(), binning)
	if err := p.allocate(size.X, size.Y, frame.c); err != nil {
		return err
	}
	p.rgb = frame.rgb
	p.frameW = area.Dx()
	p.frameH = area.Dy()
	switch {
	case binning > 1:
		p.warp(p.bin(frame, area, pose, binning), area, pose, p.pixelOf(backdrop.RGB))
	case pose.X == 0 && pose.Y == 0 && pose.Angle == 0 && area.In(image.Rect(0, 0, frame.w, frame.h)):
		cropReplicate(p, frame, area.Min)
	default:
		p.warp(warpSource{frame.buf, image.Rect(0, 0, frame.w, frame.h), 1}, area, pose, p.pixelOf(backdrop.RGB))
	}
	if backdrop.Keep != nil {
		p.cover(area, backdrop)
	}
	return nil
}

// pixelOf converts an RGB colour to p's pixel format.
func (p *Image) pixelOf(rgb [3]uint8) [3]uint8 {
	switch {
	case p.c == 1:
		return [3]uint8{uint8(0.299*float64(rgb[0]) + 0.587*float64(rgb[1]) + 0.114*float64(rgb[2]) + 0.5)}
	case p.rgb:
		return rgb
	}
	return [3]uint8{rgb[2], rgb[1], rgb[0]}
}

// warpSource is a frame, or a binned piece of a frame, from which a crop is sampled.
type warpSource struct {
	pixels  []byte
	bounds  image.Rectangle // bounds is in px of the frame, divided by the binning.
	binning int
}

// bin averages the blocks of the frame that are needed to sample an area, and leaves all other blocks undefined. It
// reads no pixel beyond reduced.Frame.WindowOf, so that a reduced frame gives the same crop as the original.
func (p *Image) bin(frame *Image, area image.Rectangle, pose inspection.Pose, n int) warpSource {
	const reach = 3 // The corners of the bicubic kernel are less than this many pixels from its centre.
	size := image.Pt(frame.w, frame.h)
	b := pose.BoxToFrame(inspection.BoxOf(area))
	window := image.Rect(int(b.X1), int(b.Y1), int(b.X2), int(b.Y2)).Inset(-reach).Intersect(image.Rectangle{Max: size})
	if window.Empty() {
		return warpSource{pixels: frame.buf, binning: n}
	}
	blocks := image.Rectangle{Min: window.Min.Div(n), Max: binnedSize(window.Max, n)}.Inset(-reach).
		Intersect(image.Rectangle{Max: binnedSize(size, n)})
	needed := inspection.BoxOf(area.Inset(-reach * n)).Polygon().Map(func(q inspection.Point) inspection.Point {
		q = pose.ToFrame(q)
		return inspection.Point{X: q.X / float64(n), Y: q.Y / float64(n)}
	})
	row := blocks.Dx() * p.c
	p.binned = slices.Grow(p.binned[:0], row*blocks.Dy())[:row*blocks.Dy()]
	sums := make([]C.uint16_t, 2*n*row)
	left := blocks.Min.X
	for span := range (inspection.Area{Polygon: needed}).Spans(blocks) {
		C.assay_bin_row(
			(*C.uint8_t)(&p.binned[(span.Min.Y-blocks.Min.Y)*row]),
			C.int(span.Min.X-left), C.int(span.Max.X-left), C.int(span.Min.Y*n), C.int(n), C.int(p.c),
			(*C.uint8_t)(&frame.buf[left*n*p.c]), C.size_t(frame.w*p.c),
			C.int(window.Min.X-left*n), C.int(window.Min.Y), C.int(window.Max.X-left*n), C.int(window.Max.Y),
			&sums[0], &sums[n*row],
		)
	}
	return warpSource{p.binned, blocks, n}
}

// warp resamples the frame with bicubic interpolation. Bilinear interpolation would add blur that varies with the
// subpixel position, which would affect a model's scores.
func (p *Image) warp(from warpSource, area image.Rectangle, pose inspection.Pose, outside [3]uint8) {
	pitchX := float64(area.Dx()) / float64(p.w)
	pitchY := float64(area.Dy()) / float64(p.h)
	n := float64(from.binning)
	// A binned pixel blurs like a box twice, in the binning and in the resizing for the model. This much sharpening
	// cancels the variance of both boxes, so that a thin scratch keeps its contrast. It is 0 without binning.
	sharpen := 1024 * (from.binning*from.binning - 1) / (12 * from.binning * from.binning)
	// Find the centre of the first output pixel in the frame. Pose puts pixel centres at half-integers, whereas the C
	// function puts them at integers. Hence half a pixel is added here and subtracted below.
	first := pose.ToFrame(inspection.Point{X: float64(area.Min.X) + pitchX/2, Y: float64(area.Min.Y) + pitchY/2})
	sin, cos := math.Sincos(pose.Angle * math.Pi / 180)
	C.assay_sample_bicubic(
		(*C.uint8_t)(&p.buf[0]), C.int(p.w), C.int(p.h), C.int(p.c),
		(*C.uint8_t)(&from.pixels[0]), C.int(from.bounds.Dx()), C.int(from.bounds.Dy()), (*C.uint8_t)(&outside[0]),
		C.double(first.X/n-float64(from.bounds.Min.X)-0.5), C.double(first.Y/n-float64(from.bounds.Min.Y)-0.5),
		C.double(cos*pitchX/n), C.double(sin*pitchX/n), C.double(pitchY/pitchX), C.int(sharpen),
	)
}

// cover hides the masked-out parts of p, by blending in the backdrop colour according to the alpha mask backdrop.Keep.
// The argument `area` gives p's position in the mask's coordinates. A binned pixel takes the alpha at its centre.
func (p *Image) cover(area image.Rectangle, backdrop Backdrop) {
	colour := p.pixelOf(backdrop.RGB)
	columns := make([]int, p.w)
	for x := range columns {
		columns[x] = area.Min.X + (2*x+1)*area.Dx()/(2*p.w)
	}
	for y := range p.h {
		top := area.Min.Y + (2*y+1)*area.Dy()/(2*p.h)
		row := p.buf[y*p.w*p.c:][:p.w*p.c]
		within := image.Rect(area.Min.X, top, area.Max.X, top+1).Intersect(backdrop.Keep.Rect)
		var shares []uint8
		if !within.Empty() {
			shares = backdrop.Keep.Pix[backdrop.Keep.PixOffset(within.Min.X, within.Min.Y):][:within.Dx()]
		}
		for x, column := range columns {
			keep := 0
			if i := column - within.Min.X; uint(i) < uint(len(shares)) {
				keep = int(shares[i])
			}
			if keep == math.MaxUint8 {
				continue
			}
			for k, v := range row[x*p.c:][:p.c] {
				row[x*p.c+k] = uint8((int(v)*keep + int(colour[k])*(255-keep) + 127) / 255)
			}
		}
	}
}
