//go:build gocv_specific_modules

package imaging

import (
	"errors"
	"fmt"
	"image"

	"gocv.io/x/gocv"

	"github.com/assay-vision/assay/inspection"
)

// Show decodes im for people: grey or BGR as the camera saw it. What Decode refuses is shown as far as it can be read,
// for somebody must see why nobody judged it: a JPEG that was cut short, or 16 bits a sample, spread from black to
// white. Errors are those of Decode.
func (w *Worker) Show(im inspection.Image, dst *Picture) error {
	colour := Gray
	h, err := ReadHeader(im, w.limits)
	if _, _, mosaic := bayer(im.PixelFormat); h.Channels == 3 || mosaic && im.Format == inspection.FormatRaw {
		colour = BGR
	}
	if err == nil {
		err = w.Decode(im, colour, dst)
	}
	if err == nil || im.Format == inspection.FormatRaw || errors.Is(err, inspection.ErrImageTooLarge) {
		return err
	}
	if w.salvage(im.Data.Bytes(), dst) != nil {
		dst.Forget()
		return err
	}
	return nil
}

// JPEG returns a part of p, which Show decoded, as a JPEG for people. It is made smaller where it is larger than size,
// and never larger. ErrInvalid where the part does not lie in p.
func (w *Worker) JPEG(p *Picture, part image.Rectangle, size image.Point) ([]byte, error) {
	if part.Empty() || !part.In(image.Rect(0, 0, p.w, p.h)) || min(size.X, size.Y) < 1 {
		return nil, fmt.Errorf(
			"%w: part %v at %v px of an image of %d x %d px",
			inspection.ErrInvalid,
			part,
			size,
			p.w,
			p.h,
		)
	}
	if size = image.Pt(min(size.X, part.Dx()), min(size.Y, part.Dy())); size == part.Size() {
		return writeJPEG(p, part)
	}
	small := NewPicture()
	defer small.Close()
	if err := small.reset(size.X, size.Y, p.c); err != nil {
		return nil, err
	}
	err := small.from(p, func(whole gocv.Mat, dst *gocv.Mat) error {
		cut := whole.Region(part)
		defer cut.Close()
		return gocv.Resize(cut, dst, size, 0, 0, gocv.InterpolationArea)
	})
	if err != nil {
		return nil, err
	}
	return writeJPEG(small, image.Rectangle{Max: size})
}
