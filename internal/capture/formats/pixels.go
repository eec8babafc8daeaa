package formats

import (
	"fmt"
	"image"
	"image/color"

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
	colours := make([]color.NRGBA, 256)
	for i, c := range m.Palette {
		colours[i] = color.NRGBAModel.Convert(c).(color.NRGBA) //nolint:forcetypeassert // what the model gives
	}
	bytes := paletteChannels(m.Palette)
	p := newPixels(m.Rect.Size(), bytes)
	at := 0
	for y := range p.height {
		for _, i := range m.Pix[y*m.Stride : y*m.Stride+p.width] {
			c := colours[i]
			if c.A != 255 {
				return pixels{}, errAlpha
			}
			at += copy(p.data[at:], []byte{c.R, c.G, c.B}[:bytes])
		}
	}
	return p, nil
}

// paletteChannels returns 1 if all colours of a palette are grey, and otherwise 3.
func paletteChannels(palette color.Palette) int {
	for _, c := range palette {
		if r, g, b, _ := c.RGBA(); r != g || g != b {
			return 3
		}
	}
	return 1
}

func fromRGBA(pix []byte, stride int, size image.Point) (pixels, error) {
	p := newPixels(size, 3)
	for y := range p.height {
		out := p.data[3*y*p.width:]
		in := pix[y*stride:]
		for x := range p.width {
			if in[4*x+3] != 255 {
				return pixels{}, errAlpha
			}
			out[3*x] = in[4*x]
			out[3*x+1] = in[4*x+1]
			out[3*x+2] = in[4*x+2]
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
	at := 0
	for y := range p.height {
		for x := range p.width {
			in := pix[y*stride+2*samples*x:]
			if samples == 4 && (in[6] != 255 || in[7] != 255) {
				return pixels{}, errAlpha
			}
			for s := range p.channels {
				p.data[at] = table[int(in[2*s])<<8|int(in[2*s+1])]
				at++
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
	at := 0
	for y := range height {
		for x := range width {
			fx, fy := o.Stored(x, y, p.width, p.height)
			from := (fy*p.width + fx) * p.channels
			at += copy(out.data[at:], p.data[from:from+p.channels])
		}
	}
	return out
}
