package formats

import (
	"encoding/binary"
	"fmt"
	"image"

	"github.com/assay-vision/assay/inspection"
)

// pixels is an image with unpadded rows, either grey (1 byte per pixel) or RGB (3 bytes per pixel).
type pixels struct {
	width, height, channels int
	data                    []byte
}

func newPixels(size image.Point, bytes int) pixels {
	return pixels{size.X, size.Y, bytes, make([]byte, size.X*size.Y*bytes)}
}

// allocate is like newPixels, but the caller must write every byte.
func (o Options) allocate(size image.Point, bytes int) pixels {
	if o.Allocate == nil {
		return newPixels(size, bytes)
	}
	return pixels{size.X, size.Y, bytes, o.Allocate(size.X * size.Y * bytes)}
}

func (p pixels) row(y int) []byte { return p.data[y*p.width*p.channels:][:p.width*p.channels] }

func (p pixels) image() inspection.Image {
	format := inspection.Mono8
	if p.channels == 3 {
		format = inspection.RGB8
	}
	return inspection.Image{
		Format:      inspection.FormatRaw,
		PixelFormat: format,
		Width:       p.width,
		Height:      p.height,
		Stride:      p.width * p.channels,
		Data:        inspection.NewBuffer(nil, p.data),
	}
}

// flatten converts a decoder's pixels to 8 bits without alpha.
func flatten(m image.Image, o Options) (pixels, error) {
	switch m := m.(type) {
	case *image.Gray:
		p := newPixels(m.Rect.Size(), 1)
		for y := range p.height {
			copy(p.data[y*p.width:(y+1)*p.width], m.Pix[y*m.Stride:])
		}
		return p, nil
	case *image.Paletted:
		return fromPalette(m)
	case *image.RGBA:
		return fromRGBA(m.Pix, m.Stride, m.Rect.Size())
	case *image.NRGBA:
		return fromRGBA(m.Pix, m.Stride, m.Rect.Size())
	case *image.Gray16:
		return from16Bit(m.Pix, m.Stride, m.Rect.Size(), 1, o)
	case *image.RGBA64:
		return from16Bit(m.Pix, m.Stride, m.Rect.Size(), 4, o)
	case *image.NRGBA64:
		return from16Bit(m.Pix, m.Stride, m.Rect.Size(), 4, o)
	}
	return pixels{}, fmt.Errorf("%w: pixels of type %T are not read: %s", inspection.ErrImage, m, remedy)
}

var errAlpha = fmt.Errorf("%w: the alpha channel hides part of the image: write it without one", inspection.ErrImage)

// fromPalette converts a paletted image to RGB, or to grey if all palette colours are grey.
func fromPalette(m *image.Paletted) (pixels, error) {
	colours := newPalette(m.Palette)
	p := newPixels(m.Rect.Size(), colours.channels)
	for y := range p.height {
		if !colours.lookUp(p.row(y), m.Pix[y*m.Stride:][:p.width]) {
			return pixels{}, errAlpha
		}
	}
	return p, nil
}

func fromRGBA(pix []byte, stride int, size image.Point) (pixels, error) {
	p := newPixels(size, 3)
	for y := range p.height {
		if !dropAlpha(p.row(y), pix[y*stride:]) {
			return pixels{}, errAlpha
		}
	}
	return p, nil
}

// from16Bit uses o.Levels to convert big-endian 16-bit pixels to 8 bits. The argument `samples` is the number of
// channels: 1 for grey or 4 for RGBA.
func from16Bit(pix []byte, stride int, size image.Point, samples int, o Options) (pixels, error) {
	table, err := o.Levels.table("16 bits")
	if err != nil {
		return pixels{}, err
	}
	p := newPixels(size, min(samples, 3))
	for y := range p.height {
		out, in := p.row(y), pix[y*stride:]
		if samples == 1 {
			lookUp16(out, in, binary.BigEndian, table)
			continue
		}
		for ; len(out) > 0; out, in = out[3:], in[8:] {
			if in[6] != 255 || in[7] != 255 {
				return pixels{}, errAlpha
			}
			for s := range 3 {
				out[s] = table[binary.BigEndian.Uint16(in[2*s:])]
			}
		}
	}
	return p, o.Levels.check(p.data, o.Warn)
}

// orient applies an EXIF orientation.
func (p pixels) orient(o inspection.Orientation) pixels {
	if !o.NeedsTransform() {
		return p
	}
	width, height := o.Size(p.width, p.height)
	out := newPixels(image.Pt(width, height), p.channels)
	offset := func(x, y int) int {
		fx, fy := o.Stored(x, y, p.width, p.height)
		return (fy*p.width + fx) * p.channels
	}
	step := offset(1, 0) - offset(0, 0)
	for y := range height {
		row := out.row(y)
		for c := range p.channels {
			for to, from := c, offset(0, y)+c; to < len(row); to, from = to+p.channels, from+step {
				row[to] = p.data[from]
			}
		}
	}
	return out
}
