//go:build gocv_specific_modules

package imaging

import (
	"fmt"
	"slices"
	"sync"

	"gocv.io/x/gocv"

	"github.com/assay-vision/assay/inspection"
)

// Worker owns the scratch images of one thread. It is not safe for concurrent use, and keeps no state between frames.
type Worker struct {
	limits Limits
	line   []byte  // line is scratch space in which Measure converts three image rows to grey.
	rows   []int32 // rows is scratch space for the indices of the image rows that Measure samples.

	separable separableFilter
	resized   *Image // resized is the image that Fill most recently resized. LastInput copies it.

	raw, stored, gray, small, fitted, boxed, shifted, fittedRef, tile, tileRef, spread Image

	finer, shrunk Image // finer and shrunk are scratch images of MeasureAt.
}

// disableThreads keeps each worker on one thread. It runs only once, because cv::setNumThreads is not thread-safe.
var disableThreads = sync.OnceFunc(func() { gocv.SetNumThreads(1) })

// NewWorker returns a worker, which the caller must close. As a side effect, it disables OpenCV's threading for the
// whole process.
func NewWorker(limits Limits) (*Worker, error) {
	disableThreads()
	return &Worker{limits: limits.orDefault()}, nil
}

// Close frees the worker's memory. It may be called twice.
func (w *Worker) Close() {
	for _, p := range []*Image{
		&w.raw, &w.stored, &w.gray, &w.small, &w.fitted, &w.boxed,
		&w.shifted, &w.fittedRef, &w.tile, &w.tileRef, &w.spread, &w.finer, &w.shrunk,
	} {
		p.Close()
	}
}

// Decode decodes im into dst and applies its EXIF orientation. A request for RGB may give BGR if that is cheaper, so
// check dst.IsRGB. In the window of a belt, everything outside the part's box is painted over.
//
// Decoding is strict. It fails if the image is truncated, corrupt or too large, or does not have the size stated in im.
// In that case dst is left empty, and the error wraps inspection.ErrImage or ErrImageTooLarge. Bytes after the end
// marker are ignored.
func (w *Worker) Decode(im inspection.Image, colour Colour, dst *Image) error {
	return w.decode(im, decoding{colour: colour}, dst)
}

// DecodeFor is like Decode, but saves work by tailoring the result to the model inputs in specs:
//   - A JPEG is decoded at a reduced scale if Spec.Scaled allows it and `full` is false.
//   - Raw pixels in the right format are not copied. The caller must keep a reference to im.Data until it calls
//     dst.Clear.
//   - A grey frame stays grey, except for a model that needs a template. Fill expands it to three channels after
//     resizing.
func (w *Worker) DecodeFor(im inspection.Image, specs []Spec, full bool, dst *Image) error {
	if len(specs) == 0 {
		return fmt.Errorf("%w: decode for no input", inspection.ErrInvalid)
	}
	how := decoding{
		colour:    specs[0].Colour,
		mayBorrow: true,
		keepGray:  !slices.ContainsFunc(specs, Spec.NeedsReference),
	}
	if !full {
		how.scaleFor = specs
	}
	return w.decode(im, how, dst)
}

// DecodeCrop is like DecodeFor for a training image, but decodes its Spec.BinnedCopy if there is one. Never use it for
// a camera's frame, because the copy could show something other than the recorded image.
func (w *Worker) DecodeCrop(im inspection.Image, spec Spec, dst *Image) error {
	binned, isBinned := spec.BinnedCopy(im)
	if err := w.DecodeFor(binned, []Spec{spec}, false, dst); err != nil || !isBinned {
		return err
	}
	full, err := ReadHeader(im, w.limits)
	dst.frameW = full.Width
	dst.frameH = full.Height
	return err
}

// decoding says which shortcuts a decoder may take.
type decoding struct {
	colour Colour
	// scaleFor lists the model inputs that the image will feed. A JPEG may be decoded at a reduced size that still
	// suits them all. If the list is empty, it is decoded at full size.
	scaleFor  []Spec
	mayBorrow bool
	keepGray  bool // do not expand a grey frame to three channels
	// showsNeighbours leaves the window of a belt as it is, for a person to look at.
	showsNeighbours bool
}

// colourOf returns the colour format to decode im into: Gray if im is grey and d.keepGray is set, and otherwise
// d.colour.
func (d decoding) colourOf(im inspection.Image, h Header) Colour {
	_, _, mosaic := bayer(im.PixelFormat)
	if d.keepGray && h.Channels == 1 && (im.Format != inspection.FormatRaw || !mosaic) {
		return Gray
	}
	return d.colour
}

func (w *Worker) decode(im inspection.Image, how decoding, dst *Image) error {
	dst.Clear()
	err := w.decodeInto(im, how, dst)
	if err == nil && !how.showsNeighbours {
		err = hideNeighbours(im, dst)
	}
	if err != nil {
		dst.Clear()
	}
	return err
}

func (w *Worker) decodeInto(im inspection.Image, how decoding, dst *Image) error {
	h, err := ReadHeader(im, w.limits)
	if err != nil {
		return err
	}
	if im.Format == inspection.FormatReduced {
		return decodeReduced(im.Data.Bytes(), how.scaleFor, dst)
	}
	colour := how.colourOf(im, h)
	if im.Format == inspection.FormatRaw {
		return w.decodeRaw(im, colour, how.mayBorrow, dst)
	}
	data, scale := im.Data.Bytes(), 1
	if im.Format == inspection.FormatJPEG {
		scale = scaleFor(how.scaleFor, h.Width, h.Height)
	}
	if !h.Orientation.NeedsTransform() {
		return decodeStored(im.Format, data, h, scale, colour, dst)
	}
	defer w.stored.Clear()
	if err := decodeStored(im.Format, data, h, scale, colour, &w.stored); err != nil {
		return err
	}
	return dst.orient(&w.stored, h.Orientation)
}

// decodeStored decodes an image without applying its orientation, at 1/scale of its size.
func decodeStored(format inspection.ImageFormat, data []byte, h Header, scale int, colour Colour, dst *Image) error {
	width, height := h.Orientation.Size(h.Width, h.Height)
	if err := dst.allocate(width/scale, height/scale, colour.Components()); err != nil {
		return err
	}
	if format == inspection.FormatPNG {
		if dst.c < h.Channels {
			return decodePNGAsGray(data, dst)
		}
		return decodePNG(data, dst)
	}
	padding, err := checkScans(data)
	if err != nil {
		return err
	}
	dst.frameW = width
	dst.frameH = height
	dst.rgb = colour == RGB
	return decodeJPEG(data, padding, dst)
}

// decodePNG decodes a PNG into dst. It calls checkPNG first, because libpng validates the compressed data strictly but
// not the chunk structure.
func decodePNG(data []byte, dst *Image) error {
	if err := checkPNG(data); err != nil {
		return err
	}
	return readPNG(data, dst.buf, dst.h, dst.c)
}

// decodePNGAsGray decodes a colour PNG and converts it to grey with the formula used for raw frames. libpng's own
// conversion depends on the file's gamma, so identical pixels could give different results.
func decodePNGAsGray(data []byte, dst *Image) error {
	colours := NewImage()
	defer colours.Close()
	if err := colours.allocate(dst.w, dst.h, 3); err != nil {
		return err
	}
	if err := decodePNG(data, colours); err != nil {
		return err
	}
	luma(dst.buf, colours.buf, dst.w*dst.h, colours.rgb, false)
	return nil
}
