//go:build gocv_specific_modules

package imaging

import (
	"image"

	"github.com/assay-vision/assay/inspection"
)

// DecodePart decodes just enough of a file to show the rectangle `box` at the given size. The box must lie within
// File.Size. Like DecodeForDisplay, DecodePart leaves grey or BGR pixels in dst.
//
// It returns where the box lies in dst, and the work that it did as a rough share of the work of DecodeForDisplay. The
// rectangle is empty if the caller should use DecodeForDisplay instead: because that takes little longer, because the
// format cannot be decoded in parts, or because the file is damaged.
func (w *Worker) DecodePart(f *File, box image.Rectangle, size image.Point, dst *Image) (image.Rectangle, float64) {
	switch f.image.Format {
	case inspection.FormatRaw:
		return w.decodeRawPart(f, box, dst)
	case inspection.FormatJPEG:
		return w.decodeScaledPart(f, box, size, dst)
	default:
		return image.Rectangle{}, 0
	}
}

// maxPartShare is the share of an image's pixels above which it is better to decode them all.
const maxPartShare = 0.5

func shareOf(part image.Rectangle, width, height int) float64 {
	return float64(part.Dx()) / float64(width) * float64(part.Dy()) / float64(height)
}

// decodeRawPart reads only the box's own bytes of each row. The pixels equal those of the whole image.
func (w *Worker) decodeRawPart(f *File, box image.Rectangle, dst *Image) (image.Rectangle, float64) {
	whole := f.image
	// Demosaicing needs the neighbouring pixels, and the Bayer pattern keeps its phase only at even coordinates.
	area := box.Inset(-2).Intersect(image.Rect(0, 0, whole.Width, whole.Height))
	area.Min = area.Min.Div(2).Mul(2)
	share := shareOf(area, whole.Width, whole.Height)
	depth := whole.PixelFormat.BytesPerPixel()
	if share > maxPartShare || whole.Stride < whole.Width*depth {
		return image.Rectangle{}, 0
	}
	part := whole
	part.Width = area.Dx()
	part.Height = area.Dy()
	part.Stride = part.Width * depth
	data := make([]byte, part.Stride*part.Height)
	for y := range part.Height {
		offset := int64(area.Min.Y+y)*int64(whole.Stride) + int64(area.Min.X*depth)
		if f.readAt(data[y*part.Stride:][:part.Stride], offset) != nil {
			return image.Rectangle{}, 0
		}
	}
	part.Data = inspection.NewBuffer(nil, data)
	if w.DecodeForDisplay(part, dst) != nil {
		return image.Rectangle{}, 0
	}
	return box.Sub(area.Min), share
}

// decodeScaledPart decodes the box of a JPEG at the smallest scale that is at least as large as `size`.
func (w *Worker) decodeScaledPart(
	f *File, box image.Rectangle, size image.Point, dst *Image,
) (image.Rectangle, float64) {
	// Entropy decoding cannot be skipped, and takes about this share of the time.
	const entropyShare = 0.35
	im, err := f.Load()
	if err != nil {
		return image.Rectangle{}, 0
	}
	h, err := ReadHeader(im, w.limits)
	if err != nil {
		return image.Rectangle{}, 0
	}
	shrink := 8
	for shrink > 1 && (box.Dx()/shrink < size.X || box.Dy()/shrink < size.Y) {
		shrink /= 2
	}
	stored := image.Pt(h.Orientation.Size(h.Width, h.Height))
	area := image.Rectangle{
		Min: image.Pt(h.Orientation.Stored(box.Min.X, box.Min.Y, stored.X, stored.Y)),
		Max: image.Pt(h.Orientation.Stored(box.Max.X-1, box.Max.Y-1, stored.X, stored.Y)),
	}.Canon()
	area = image.Rectangle{Min: area.Min.Div(shrink), Max: area.Max.Div(shrink).Add(image.Pt(1, 1))}
	share := shareOf(area, h.Width, h.Height)
	into := dst
	if h.Orientation.NeedsTransform() {
		into = &w.stored
		defer w.stored.Clear()
	}
	if share > maxPartShare || into.allocate(area.Dx(), area.Dy(), h.Channels) != nil ||
		decodeJPEGPart(im.Data.Bytes(), stored, shrink, area.Min, into) != nil ||
		into != dst && dst.orient(into, h.Orientation) != nil {
		return image.Rectangle{}, 0
	}
	return image.Rect(0, 0, dst.w, dst.h), entropyShare + share
}
