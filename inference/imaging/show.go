//go:build gocv_specific_modules

package imaging

import (
	"bytes"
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
	if dst.salvage(im.Data.Bytes(), w.limits) != nil {
		dst.Forget()
		return err
	}
	return nil
}

// salvage writes into p what OpenCV, which is less strict, can read of an image.
func (p *Picture) salvage(data []byte, limits Limits) error {
	if err := CheckEncoded(data, limits); err != nil {
		return err
	}
	seen, err := gocv.IMDecode(data, gocv.IMReadAnyDepth|gocv.IMReadAnyColor)
	if err != nil {
		return err
	}
	defer seen.Close()
	if seen.ElemSize() != seen.Channels() { // more than 8 bits
		if err := gocv.Normalize(seen, &seen, 0, 255, gocv.NormMinMax); err != nil {
			return err
		}
		if err := seen.ConvertTo(&seen, gocv.MatTypeCV8U); err != nil {
			return err
		}
	}
	if c := seen.Channels(); seen.Empty() || c != 1 && c != 3 {
		return fmt.Errorf("%w: %d channels", inspection.ErrImage, c)
	}
	pixels, err := seen.DataPtrUint8()
	if err != nil {
		return err
	}
	if err := p.reset(seen.Cols(), seen.Rows(), seen.Channels()); err != nil {
		return err
	}
	copy(p.buf, pixels)
	return nil
}

// JPEG returns a part of p, which Show decoded, as a JPEG for people. It is made smaller where it is larger than size,
// and never larger. ErrInvalid where the part does not lie in p.
func (w *Worker) JPEG(p *Picture, part image.Rectangle, size image.Point) ([]byte, error) {
	if part.Empty() || !part.In(image.Rect(0, 0, p.w, p.h)) || min(size.X, size.Y) < 1 {
		return nil, fmt.Errorf("%w: part %v at %v px of an image of %d x %d px", inspection.ErrInvalid, part, size, p.w, p.h)
	}
	whole, err := p.mat()
	if err != nil {
		return nil, err
	}
	defer whole.Close()
	cut := whole.Region(part)
	defer cut.Close()
	small := gocv.NewMat()
	defer small.Close()
	shown := &cut
	if size = image.Pt(min(size.X, part.Dx()), min(size.Y, part.Dy())); size != part.Size() {
		if err := gocv.Resize(cut, &small, size, 0, 0, gocv.InterpolationArea); err != nil {
			return nil, err
		}
		shown = &small
	}
	const quality = 95 // fine lines stay as they are
	encoded, err := gocv.IMEncodeWithParams(gocv.JPEGFileExt, *shown, []int{gocv.IMWriteJpegQuality, quality})
	if err != nil {
		return nil, err
	}
	defer encoded.Close()
	return bytes.Clone(encoded.GetBytes()), nil
}
