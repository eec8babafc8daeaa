package belt

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/jpeg"
	"math"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/imagefile"
)

const (
	smallQuality, windowQuality = 90, 97 // of JPEG
	// partMargin is how far a part's box is widened, as a share of its shorter side. A detector's box can be too tight,
	// and the checks see nothing outside the box.
	partMargin = 0.1
	// maxTaps limits the pixels along each axis that are averaged for one pixel of a small frame.
	maxTaps = 3
	// reciprocalBits is the precision of the fixed-point number by which a sum of taps becomes their mean.
	reciprocalBits = 20
)

// Picture is a decoded frame. It may share its pixels with the frame's image, so do not use it after that image has been
// released.
type Picture struct {
	view image.RGBA64Image
	// planes has the channels, if they can be read without a conversion. They are grey, RGB or YCbCr.
	planes []plane
}

// plane is one channel of an image. The sample of the pixel (x, y) is pix[(y>>halveY)*stride + (x>>halveX)*step].
type plane struct {
	pix            []byte
	stride, step   int
	halveX, halveY int
}

// Decode decodes a frame. The error wraps inspection.ErrImage.
func Decode(im inspection.Image) (*Picture, error) {
	view, err := imagefile.View(im)
	if err != nil {
		return nil, err
	}
	return &Picture{view: view, planes: planesOf(im, view)}, nil
}

func planesOf(im inspection.Image, view image.Image) []plane {
	interleaved := func(pix []byte, stride, step int, order ...int) (planes []plane) {
		for _, offset := range order {
			planes = append(planes, plane{pix: pix[offset:], stride: stride, step: step})
		}
		return planes
	}
	switch v := view.(type) {
	case *image.Gray:
		return interleaved(v.Pix, v.Stride, 1, 0)
	case *image.YCbCr:
		halving, known := map[image.YCbCrSubsampleRatio]image.Point{
			image.YCbCrSubsampleRatio444: {0, 0},
			image.YCbCrSubsampleRatio422: {1, 0},
			image.YCbCrSubsampleRatio420: {1, 1},
		}[v.SubsampleRatio]
		if known {
			chroma := func(pix []byte) plane { return plane{pix, v.CStride, 1, halving.X, halving.Y} }
			return []plane{{pix: v.Y, stride: v.YStride, step: 1}, chroma(v.Cb), chroma(v.Cr)}
		}
	}
	switch {
	case im.Format == inspection.FormatRaw && im.PixelFormat == inspection.RGB8:
		return interleaved(im.Data.Bytes(), im.Stride, 3, 0, 1, 2)
	case im.Format == inspection.FormatRaw && im.PixelFormat == inspection.BGR8:
		return interleaved(im.Data.Bytes(), im.Stride, 3, 2, 1, 0)
	}
	return nil
}

// Size returns the frame's size.
func (p *Picture) Size() inspection.Size {
	return inspection.Size{Width: p.view.Bounds().Dx(), Height: p.view.Bounds().Dy()}
}

// Small returns the belt's box, shrunk to the size of a small frame, as a JPEG file. The error wraps inspection.ErrImage
// if the frame does not have the belt's size.
func (p *Picture) Small(b *inspection.Belt) (inspection.Image, error) {
	size := p.Size()
	if b.FrameSize != (inspection.Size{}) && b.FrameSize != size || !b.Box.In(p.view.Bounds()) {
		return inspection.Image{}, fmt.Errorf(
			"%w: the frame has %d x %d px, and the belt was taught on %d x %d px: set the camera to that size",
			inspection.ErrImage, size.Width, size.Height, b.FrameSize.Width, b.FrameSize.Height)
	}
	small := p.resample(
		shrinkingTaps(b.Box.Min.X, b.Box.Dx(), b.SmallSize.Width),
		shrinkingTaps(b.Box.Min.Y, b.Box.Dy(), b.SmallSize.Height),
	)
	var file bytes.Buffer
	err := jpeg.Encode(&file, small, &jpeg.Options{Quality: smallQuality})
	return jpegImage(file.Bytes(), b.SmallSize), err
}

// Window returns the window around a part, at full resolution, as a JPEG file that carries the part's box. The part is in
// the middle, and the frame's outermost pixels are repeated where the window reaches beyond the frame.
func (p *Picture) Window(b *inspection.Belt, part Part, videoTime time.Duration) (inspection.Image, error) {
	width, height := float64(b.WindowSize.Width), float64(b.WindowSize.Height)
	origin := inspection.Point{
		X: math.Round((part.Box.X1 + part.Box.X2 - width) / 2),
		Y: math.Round((part.Box.Y1 + part.Box.Y2 - height) / 2),
	}
	window := p.resample(
		copyingTaps(int(origin.X), b.WindowSize.Width, p.Size().Width),
		copyingTaps(int(origin.Y), b.WindowSize.Height, p.Size().Height),
	)
	var file bytes.Buffer
	if err := jpeg.Encode(&file, window, &jpeg.Options{Quality: windowQuality}); err != nil {
		return inspection.Image{}, err
	}
	inWindow := func(box inspection.Box, margin float64) inspection.Box {
		return inspection.Box{
			X1: min(max(math.Round(box.X1-margin-origin.X), 0), width),
			Y1: min(max(math.Round(box.Y1-margin-origin.Y), 0), height),
			X2: min(max(math.Round(box.X2+margin-origin.X), 0), width),
			Y2: min(max(math.Round(box.Y2+margin-origin.Y), 0), height),
		}
	}
	var others []inspection.Box
	for _, box := range part.Others {
		others = append(others, inWindow(box, 0))
	}
	marked, err := inspection.MarkWindow(file.Bytes(), inspection.BeltWindow{
		Part:      inWindow(part.Box, partMargin*min(part.Box.W(), part.Box.H())),
		Origin:    origin,
		Cut:       part.Cut || part.Box.W() > width || part.Box.H() > height,
		VideoTime: videoTime,
	}, others...)
	return jpegImage(marked, b.WindowSize), err
}

func jpegImage(file []byte, size inspection.Size) inspection.Image {
	return inspection.Image{
		Format: inspection.FormatJPEG,
		Width:  size.Width,
		Height: size.Height,
		Data:   inspection.NewBuffer(nil, file),
	}
}

// taps lists, for each pixel along one axis of a new image, the `each` coordinates of the frame that are averaged.
type taps struct {
	at   []int
	each int
}

func (t taps) len() int { return len(t.at) / t.each }

// halved returns the taps for half as many pixels, rounded up. Each new pixel has the middle taps of two old ones.
func (t taps) halved() taps {
	half := taps{each: 2}
	for i := 0; i < t.len(); i += 2 {
		half.at = append(half.at, t.at[i*t.each+t.each/2], t.at[min(i+1, t.len()-1)*t.each+t.each/2])
	}
	return half
}

// shrinkingTaps spreads the taps evenly over `length` pixels of the frame, which approximates a box filter.
func shrinkingTaps(from, length, to int) taps {
	t := taps{each: min((length+to-1)/to, maxTaps)}
	for i := range to * t.each {
		t.at = append(t.at, from+(2*i+1)*length/(2*to*t.each))
	}
	return t
}

func copyingTaps(from, length, limit int) taps {
	t := taps{each: 1}
	for i := range length {
		t.at = append(t.at, min(max(from+i, 0), limit-1))
	}
	return t
}

// resample builds a new image from the frame. It does not use x/image/draw, whose filters would read and convert every
// pixel of the frame, at several times the cost of decoding it.
func (p *Picture) resample(xs, ys taps) image.Image {
	bounds := image.Rect(0, 0, xs.len(), ys.len())
	_, isYCbCr := p.view.(*image.YCbCr)
	switch {
	case len(p.planes) == 1:
		out := image.NewGray(bounds)
		p.planes[0].resample(xs, ys, out.Pix, 1)
		return out
	case len(p.planes) == 3 && isYCbCr:
		// The JPEG encoder keeps one colour for 2 x 2 pixels anyway.
		out := image.NewYCbCr(bounds, image.YCbCrSubsampleRatio420)
		p.planes[0].resample(xs, ys, out.Y, 1)
		p.planes[1].resample(xs.halved(), ys.halved(), out.Cb, 1)
		p.planes[2].resample(xs.halved(), ys.halved(), out.Cr, 1)
		return out
	}
	out := image.NewRGBA(bounds)
	draw.Draw(out, bounds, image.Opaque, image.Point{}, draw.Src)
	for i, channel := range p.planes {
		channel.resample(xs, ys, out.Pix[i:], 4)
	}
	if p.planes == nil {
		p.resampleConverted(xs, ys, out)
	}
	return out
}

// resample writes the channel's new samples into every step-th byte of out.
func (c plane) resample(xs, ys taps, out []byte, step int) {
	offsets := make([]int, len(xs.at))
	for i, x := range xs.at {
		offsets[i] = x >> c.halveX * c.step
	}
	columns := make([]uint16, len(offsets)) // Each entry is the sum of one tap's samples in the rows of a new pixel.
	// A product is faster than a division, and is exact for so few taps.
	count := uint32(xs.each * ys.each)
	reciprocal := (1<<reciprocalBits + count - 1) / count
	for y := range ys.len() {
		clear(columns)
		for _, from := range ys.at[y*ys.each:][:ys.each] {
			row := c.pix[from>>c.halveY*c.stride:]
			for i, offset := range offsets {
				columns[i] += uint16(row[offset])
			}
		}
		at := y * xs.len() * step
		sum, left := count/2, xs.each
		for _, column := range columns {
			sum += uint32(column)
			if left--; left == 0 {
				out[at] = uint8(sum * reciprocal >> reciprocalBits)
				at += step
				sum, left = count/2, xs.each
			}
		}
	}
}

// resampleConverted is the slower way for the frames that have no planes, such as those with a Bayer pattern.
func (p *Picture) resampleConverted(xs, ys taps, out *image.RGBA) {
	count := xs.each * ys.each * 0x101
	for y := range ys.len() {
		for x := range xs.len() {
			var r, g, b int
			for _, fromY := range ys.at[y*ys.each:][:ys.each] {
				for _, fromX := range xs.at[x*xs.each:][:xs.each] {
					c := p.view.RGBA64At(fromX, fromY)
					r += int(c.R)
					g += int(c.G)
					b += int(c.B)
				}
			}
			out.SetRGBA(x, y, color.RGBA{uint8(r / count), uint8(g / count), uint8(b / count), 0xff})
		}
	}
}
