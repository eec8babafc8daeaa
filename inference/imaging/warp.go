//go:build gocv_specific_modules

package imaging

import (
	"fmt"
	"image"
	"image/color"
	"math"

	"gocv.io/x/gocv"

	"github.com/assay-vision/assay/inspection"
)

const (
	// maxCubicPixels is the largest area that is interpolated bicubically. A bilinear crop is the more blurred the
	// further it lies between pixels, and a model would see that. Larger areas are shrunk for the model anyway.
	maxCubicPixels = 1 << 18
	// warpBlock is the side of the blocks that are warped at a time, in px. OpenCV takes no side above 32766 px.
	warpBlock = 4096
)

// Warp makes p the upright image of an area of a template, cut from a frame in which the part has the given pose. The
// zero pose copies pixels. frame must have been decoded in full, and is only read. The error wraps
// inspection.ErrInvalid if it was not, or if the area is empty.
func (p *Image) Warp(frame *Image, area image.Rectangle, pose inspection.Pose, backdrop Backdrop) error {
	if area.Empty() || len(frame.buf) == 0 || frame.w != frame.frameW || frame.h != frame.frameH {
		return fmt.Errorf("%w: area %v of a frame of %d x %d px that was decoded as %d x %d",
			inspection.ErrInvalid, area, frame.frameW, frame.frameH, frame.w, frame.h)
	}
	if err := p.allocate(area.Dx(), area.Dy(), frame.c); err != nil {
		return err
	}
	p.rgb = frame.rgb
	if pose.X == 0 && pose.Y == 0 && pose.Angle == 0 && area.In(image.Rect(0, 0, frame.w, frame.h)) {
		cropReplicate(p, frame, area.Min)
	} else if err := p.warp(frame, area, pose, p.pixelOf(backdrop.RGB)); err != nil {
		p.Clear()
		return fmt.Errorf("cut the area %v: %w", area, err)
	}
	if backdrop.Keep != nil {
		p.cover(area, backdrop)
	}
	return nil
}

// pixelOf returns a colour in p's channels.
func (p *Image) pixelOf(rgb [3]uint8) [3]uint8 {
	switch {
	case p.c == 1:
		return [3]uint8{uint8(0.299*float64(rgb[0]) + 0.587*float64(rgb[1]) + 0.114*float64(rgb[2]) + 0.5)}
	case p.rgb:
		return rgb
	}
	return [3]uint8{rgb[2], rgb[1], rgb[0]}
}

func (p *Image) warp(frame *Image, area image.Rectangle, pose inspection.Pose, outside [3]uint8) error {
	filter := gocv.InterpolationLinear
	if p.w*p.h <= maxCubicPixels {
		filter = gocv.InterpolationCubic
	}
	return p.applyOpenCV(frame, func(src gocv.Mat, dst *gocv.Mat) error {
		for y := area.Min.Y; y < area.Max.Y; y += warpBlock {
			for x := area.Min.X; x < area.Max.X; x += warpBlock {
				block := image.Rect(x, y, x+warpBlock, y+warpBlock).Intersect(area)
				to := dst.Region(block.Sub(area.Min))
				err := warpInto(&to, src, block, pose, filter, outside)
				_ = to.Close()
				if err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// warpInto fills dst, which has the size of the template's block.
func warpInto(
	dst *gocv.Mat,
	frame gocv.Mat,
	block image.Rectangle,
	pose inspection.Pose,
	filter gocv.InterpolationFlags,
	outside [3]uint8,
) error {
	x := float64(block.Min.X)
	y := float64(block.Min.Y)
	b := pose.BoxToFrame(inspection.Box{X1: x, Y1: y, X2: float64(block.Max.X), Y2: float64(block.Max.Y)})
	const reach = 4 // px, of the filter and of rounding
	source := image.Rect(int(b.X1), int(b.Y1), int(b.X2), int(b.Y2)).Inset(-reach)
	if source = source.Intersect(image.Rect(0, 0, frame.Cols(), frame.Rows())); source.Empty() {
		source = image.Rect(0, 0, 1, 1)
	}
	src := frame.Region(source)
	defer src.Close()

	// OpenCV counts from the centre of the first pixel, a pose from its corner.
	first := pose.ToFrame(inspection.Point{X: x + 0.5, Y: y + 0.5})
	sin, cos := math.Sincos(pose.Angle * math.Pi / 180)
	matrix := gocv.NewMatWithSize(2, 3, gocv.MatTypeCV64F)
	defer matrix.Close()
	for i, v := range [6]float64{
		cos, -sin, first.X - 0.5 - float64(source.Min.X),
		sin, cos, first.Y - 0.5 - float64(source.Min.Y),
	} {
		matrix.SetDoubleAt(i/3, i%3, v)
	}
	border := color.RGBA{B: outside[0], G: outside[1], R: outside[2]} // gocv puts B into the first channel
	return gocv.WarpAffineWithParams(
		src, dst, matrix, block.Size(), filter|gocv.WarpInverseMap, gocv.BorderConstant, border)
}

// cover blends p, which shows an area of the template, into the backdrop.
func (p *Image) cover(area image.Rectangle, backdrop Backdrop) {
	colour := p.pixelOf(backdrop.RGB)
	for y := range p.h {
		row := p.buf[y*p.w*p.c:][:p.w*p.c]
		within := image.Rect(area.Min.X, area.Min.Y+y, area.Max.X, area.Min.Y+y+1).Intersect(backdrop.Keep.Rect)
		var shares []uint8
		if !within.Empty() {
			shares = backdrop.Keep.Pix[backdrop.Keep.PixOffset(within.Min.X, within.Min.Y):][:within.Dx()]
		}
		for x := range p.w {
			keep := 0
			if i := x + area.Min.X - within.Min.X; uint(i) < uint(len(shares)) {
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
