package formats

import (
	"encoding/binary"
	"image/color"
)

// The functions in this file convert one row of pixels. Each takes the number of pixels from `out`.

// swapRedAndBlue copies pixels of three bytes and reverses each. out and in may be the same row.
func swapRedAndBlue(out, in []byte) {
	// Reversing the bytes of a word swaps the colours of two pixels, and also the pixels, which are then put back.
	const pixel = 1<<24 - 1
	le, be := binary.LittleEndian, binary.BigEndian
	for ; len(out) >= 12 && len(in) >= 12; out, in = out[12:], in[12:] {
		a, b := be.Uint64(in), be.Uint64(in[4:])
		third := b >> 24 & pixel
		le.PutUint64(out, a>>40|a>>16&pixel<<24|third<<48)
		le.PutUint32(out[8:], uint32(third>>16|b<<8))
	}
	for ; len(out) >= 3; out, in = out[3:], in[3:] {
		out[0], out[1], out[2] = in[2], in[1], in[0]
	}
}

// dropAlpha copies the first three bytes of each pixel of four, and reports whether every fourth byte is 255.
func dropAlpha(out, in []byte) (isOpaque bool) {
	const pixel, alphas = 1<<24 - 1, 0xff000000ff000000
	le := binary.LittleEndian
	all := uint64(alphas)
	for ; len(out) >= 8 && len(in) >= 8; out, in = out[6:], in[8:] {
		two := le.Uint64(in)
		all &= two
		le.PutUint64(out, two&pixel|two>>32<<24)
	}
	for ; len(out) >= 3; out, in = out[3:], in[4:] {
		copy(out[:3], in)
		all &= uint64(in[3]) * (1<<24 | 1<<56)
	}
	return all == alphas
}

// lookUp16 converts samples of 16 bits through a table.
func lookUp16(out, in []byte, order binary.ByteOrder, table *[65536]byte) {
	isBigEndian := order == binary.BigEndian
	for ; len(out) >= 4 && len(in) >= 8; out, in = out[4:], in[8:] {
		four := binary.LittleEndian.Uint64(in)
		if isBigEndian {
			const evenBytes = 0x00ff00ff00ff00ff
			four = four&evenBytes<<8 | four>>8&evenBytes
		}
		out[0] = table[uint16(four)]
		out[1] = table[uint16(four>>16)]
		out[2] = table[uint16(four>>32)]
		out[3] = table[four>>48]
	}
	for i := range out {
		out[i] = table[order.Uint16(in[2*i:])]
	}
}

// palette converts indices to RGB, or to grey if all its colours are grey.
type palette struct {
	colours  [256]color.NRGBA // The entries that the file lacks are transparent.
	channels int
	// isIdentity is true if each index is its own grey value, as in the files of most monochrome cameras.
	isIdentity bool
}

func newPalette(colours color.Palette) *palette {
	p := &palette{channels: paletteChannels(colours), isIdentity: len(colours) == 256}
	for i, c := range colours {
		p.colours[i] = color.NRGBAModel.Convert(c).(color.NRGBA) //nolint:forcetypeassert // what the model gives
		p.isIdentity = p.isIdentity && p.colours[i] == color.NRGBA{R: byte(i), G: byte(i), B: byte(i), A: 255}
	}
	return p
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

// lookUp converts a row of indices, and reports whether all their colours are opaque.
func (p *palette) lookUp(out, indices []byte) (isOpaque bool) {
	alpha := byte(255)
	switch {
	case p.isIdentity:
		copy(out, indices)
	case p.channels == 1:
		for x, i := range indices {
			out[x] = p.colours[i].R
			alpha &= p.colours[i].A
		}
	default:
		for x, i := range indices {
			c := &p.colours[i]
			*(*[3]byte)(out[3*x:]) = [3]byte{c.R, c.G, c.B}
			alpha &= c.A
		}
	}
	return alpha == 255
}
