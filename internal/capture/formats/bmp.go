package formats

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"image"
	"image/color"
	"io"

	"golang.org/x/image/bmp"

	"github.com/assay-vision/assay/inspection"
)

// Byte offsets in a BMP file.
const (
	bmpPixelOffset = 10
	bmpHeaderSize  = 14
	bmpHeight      = 22
	bmpBitCount    = 28
)

// bmpInfoHeader is the size of the oldest header that is read. With it, the fourth byte of a pixel is no alpha channel.
const bmpInfoHeader = 40

// readBMP converts the rows of a BMP file. golang.org/x/image validates the header, and accepts only uncompressed
// files. Its own decoder is not used, because that expands each pixel to RGBA first.
func readBMP(data []byte, o Options) (inspection.Image, error) {
	c, err := bmp.DecodeConfig(bytes.NewReader(data))
	if err != nil {
		return inspection.Image{}, classifyDecodeError(err)
	}
	channels, _ := samplesOf(c.ColorModel)
	if err := o.checkSize(c.Width, c.Height, channels); err != nil {
		return inspection.Image{}, err
	}
	le := binary.LittleEndian
	bits := int(le.Uint16(data[bmpBitCount:]))
	rows := data[le.Uint32(data[bmpPixelOffset:]):]
	stride := (c.Width*bits + 31) / 32 * 4
	if len(rows)/stride < c.Height {
		return inspection.Image{}, classifyDecodeError(io.ErrUnexpectedEOF)
	}
	convert := bmpConverter(c, bits, le.Uint32(data[bmpHeaderSize:]) > bmpInfoHeader)
	isTopDown := int32(le.Uint32(data[bmpHeight:])) < 0
	p := o.allocate(image.Pt(c.Width, c.Height), channels)
	for i := range c.Height {
		y := c.Height - 1 - i
		if isTopDown {
			y = i
		}
		if err := convert(p.row(y), rows[i*stride:][:stride]); err != nil {
			return inspection.Image{}, err
		}
	}
	return p.image(), nil
}

// bmpConverter returns the function that fills a row of the result from a row of the file.
func bmpConverter(c image.Config, bits int, hasAlpha bool) func(out, in []byte) error {
	switch bits {
	case 24:
		return func(out, in []byte) error {
			swapRedAndBlue(out, in)
			return nil
		}
	case 32:
		return func(out, in []byte) error {
			if isOpaque := dropAlpha(out, in); hasAlpha && !isOpaque {
				return errAlpha
			}
			swapRedAndBlue(out, out)
			return nil
		}
	}
	colours, _ := c.ColorModel.(color.Palette)
	table := newPalette(colours)
	unpacked := make([]byte, c.Width)
	return func(out, in []byte) error {
		if bits < 8 {
			for x := range unpacked {
				unpacked[x] = in[x*bits/8] << (x * bits % 8) >> (8 - bits)
			}
			in = unpacked
		}
		if !table.lookUp(out, in[:c.Width]) {
			return fmt.Errorf("%w: BMP: a pixel's colour is not in the palette", ErrDamaged)
		}
		return nil
	}
}
