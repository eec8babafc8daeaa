//go:build gocv_specific_modules

package imaging

import (
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/draw"

	"gocv.io/x/gocv"

	"github.com/assay-vision/assay/inspection"
)

// DecodeForDisplay decodes im as grey or BGR for a person to look at. It also accepts some images that Decode rejects,
// such as a truncated JPEG or a 16-bit PNG, so that the person can see what is wrong. It returns the same errors as
// Decode.
func (w *Worker) DecodeForDisplay(im inspection.Image, dst *Image) error {
	colour := Gray
	h, err := ReadHeader(im, w.limits)
	if _, _, mosaic := bayer(im.PixelFormat); h.Channels == 3 || mosaic && im.Format == inspection.FormatRaw {
		colour = BGR
	}
	if err == nil && im.Format == inspection.FormatReduced {
		return showReduced(im.Data.Bytes(), dst)
	}
	if err == nil {
		err = w.decode(im, decoding{colour: colour, showsNeighbours: true}, dst)
	}
	if err == nil || im.Format == inspection.FormatRaw || errors.Is(err, inspection.ErrImageTooLarge) {
		return err
	}
	if w.decodeLenient(im.Data.Bytes(), dst) != nil {
		dst.Clear()
		return err
	}
	return nil
}

// EncodeJPEG encodes the rectangle `part` of image p as a JPEG, shrinking it to `size` if it is larger. The image must
// come from DecodeForDisplay. The error wraps ErrInvalid if the rectangle is not inside p.
func (w *Worker) EncodeJPEG(p *Image, part image.Rectangle, size image.Point) ([]byte, error) {
	return w.EncodePaintedJPEG(p, part, size, nil)
}

// EncodePaintedJPEG is like EncodeJPEG, but first lets `paint` draw on a colour copy of the shrunk rectangle, unless
// paint is nil. The canvas is valid only during that call.
func (w *Worker) EncodePaintedJPEG(
	p *Image, part image.Rectangle, size image.Point, paint func(canvas draw.Image),
) ([]byte, error) {
	if part.Empty() || !part.In(image.Rect(0, 0, p.w, p.h)) || min(size.X, size.Y) < 1 {
		return nil, fmt.Errorf("%w: part %v at %v px of an image of %d x %d px",
			inspection.ErrInvalid, part, size, p.w, p.h)
	}
	if size = image.Pt(min(size.X, part.Dx()), min(size.Y, part.Dy())); size == part.Size() && paint == nil {
		return writeJPEG(p, part)
	}
	view := NewImage()
	defer view.Close()
	if err := view.shrink(p, part, size); err != nil {
		return nil, err
	}
	if paint != nil {
		if view.c == 1 {
			grey := view
			view = NewImage()
			defer view.Close()
			if err := view.convert(grey, 3, gocv.ColorGrayToBGR); err != nil {
				return nil, err
			}
		}
		paint(bgrCanvas{view})
	}
	return writeJPEG(view, image.Rectangle{Max: size})
}

// shrink sets p to a copy of the rectangle `part` of src, at the given size.
func (p *Image) shrink(src *Image, part image.Rectangle, size image.Point) error {
	if err := p.allocate(size.X, size.Y, src.c); err != nil {
		return err
	}
	return p.applyOpenCV(src, func(full gocv.Mat, dst *gocv.Mat) error {
		cut := full.Region(part)
		defer cut.Close()
		return gocv.Resize(cut, dst, size, 0, 0, gocv.InterpolationArea)
	})
}

// bgrCanvas lets the package image/draw change a BGR image that owns its pixels. It implements draw.RGBA64Image, with
// which that package allocates nothing for a pixel.
type bgrCanvas struct{ p *Image }

func (c bgrCanvas) ColorModel() color.Model { return color.RGBAModel }
func (c bgrCanvas) Bounds() image.Rectangle { return image.Rect(0, 0, c.p.w, c.p.h) }
func (c bgrCanvas) At(x, y int) color.Color { return c.RGBA64At(x, y) }

func (c bgrCanvas) Set(x, y int, colour color.Color) {
	red, green, blue, alpha := colour.RGBA()
	c.SetRGBA64(x, y, color.RGBA64{R: uint16(red), G: uint16(green), B: uint16(blue), A: uint16(alpha)})
}

func (c bgrCanvas) RGBA64At(x, y int) color.RGBA64 {
	if !image.Pt(x, y).In(c.Bounds()) {
		return color.RGBA64{}
	}
	const widen = 0x101
	pixel := c.p.buf[3*(y*c.p.w+x):]
	return color.RGBA64{
		R: widen * uint16(pixel[2]),
		G: widen * uint16(pixel[1]),
		B: widen * uint16(pixel[0]),
		A: 0xffff,
	}
}

func (c bgrCanvas) SetRGBA64(x, y int, colour color.RGBA64) {
	if image.Pt(x, y).In(c.Bounds()) {
		*(*[3]byte)(c.p.buf[3*(y*c.p.w+x):]) = [3]byte{byte(colour.B >> 8), byte(colour.G >> 8), byte(colour.R >> 8)}
	}
}
