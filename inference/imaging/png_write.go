package imaging

import (
	"image"
	"image/png"
	"io"
)

// WritePNG encodes an image of DecodeForDisplay without loss: as 8-bit grey, or as RGB.
func (p *Image) WritePNG(w io.Writer) error {
	enc := png.Encoder{CompressionLevel: png.BestSpeed}
	bounds := image.Rect(0, 0, p.Width(), p.Height())
	pix := p.Bytes()
	if p.Channels() == 1 {
		return enc.Encode(w, &image.Gray{Pix: pix, Stride: p.Width(), Rect: bounds})
	}
	rgb := image.NewRGBA(bounds)
	for i := range p.Width() * p.Height() {
		copy(rgb.Pix[4*i:], []byte{pix[3*i+2], pix[3*i+1], pix[3*i], 0xff})
	}
	return enc.Encode(w, rgb)
}
