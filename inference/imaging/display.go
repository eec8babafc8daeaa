//go:build gocv_specific_modules

package imaging

import (
	"errors"
	"fmt"
	"image"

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
	if part.Empty() || !part.In(image.Rect(0, 0, p.w, p.h)) || min(size.X, size.Y) < 1 {
		return nil, fmt.Errorf("%w: part %v at %v px of an image of %d x %d px",
			inspection.ErrInvalid, part, size, p.w, p.h)
	}
	if size = image.Pt(min(size.X, part.Dx()), min(size.Y, part.Dy())); size == part.Size() {
		return writeJPEG(p, part)
	}
	small := NewImage()
	defer small.Close()
	if err := small.allocate(size.X, size.Y, p.c); err != nil {
		return nil, err
	}
	err := small.applyOpenCV(p, func(full gocv.Mat, dst *gocv.Mat) error {
		cut := full.Region(part)
		defer cut.Close()
		return gocv.Resize(cut, dst, size, 0, 0, gocv.InterpolationArea)
	})
	if err != nil {
		return nil, err
	}
	return writeJPEG(small, image.Rectangle{Max: size})
}
