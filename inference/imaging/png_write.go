package imaging

import (
	"image/png"
	"io"

	"github.com/assay-vision/assay/inference/vision"
)

// WritePNG writes the image as an 8-bit grey or RGB PNG. The image must come from DecodeForDisplay.
func (p *Image) WritePNG(w io.Writer) error {
	enc := png.Encoder{CompressionLevel: png.BestSpeed}
	bgr := vision.Raster{Pix: p.Bytes(), W: p.Width(), H: p.Height(), Channels: p.Channels()}
	return enc.Encode(w, bgr.Image())
}
