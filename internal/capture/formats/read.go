package formats

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"io"

	"golang.org/x/image/bmp"
	"golang.org/x/image/tiff"

	"github.com/assay-vision/assay/inspection"
)

// ErrDamaged means that a file cannot be decoded because it is corrupt or still being written. It wraps
// inspection.ErrImage.
var ErrDamaged = fmt.Errorf("%w: damaged or cut short", inspection.ErrImage)

// Options controls how files are converted to images.
type Options struct {
	// Levels maps samples of more than 8 bits to 8 bits. If it is not set, reading such a file fails.
	Levels Levels
	// MaxBytes limits the size of an image's raw pixels. 0 means no limit.
	MaxBytes int64
	// Admit, if set, is called with an image's size in pixels and its number of channels, before the pixels are decoded.
	// It may be called several times. If it returns an error, Read returns that error.
	Admit func(width, height, channels int) error
	// Allocate, if set, returns memory of the given size, which may become the image's pixels. It need not be zeroed. It
	// is called at most once.
	Allocate func(size int) []byte
	// Warn, if set, is called when an image's pixel values span only a small fraction of the range given by Levels. See
	// WarnOnce.
	Warn func(message string)
}

// Read converts a file's bytes to an image. The image may share memory with the `data` slice. All errors but
// those of Options.Admit wrap inspection.ErrImage. After ErrDamaged, a retry may succeed once the file is fully written. Other errors say what is
// wrong and how to fix it.
func Read(data []byte, o Options) (inspection.Image, error) {
	if HasSecondImage(data) {
		return inspection.Image{}, ErrSecondImage
	}
	switch kind := KindOf(data); kind {
	case JPEG:
		return passThrough(inspection.FormatJPEG, data), checkJPEG(data)
	case PNG:
		return readPNG(data, o)
	case BMP:
		return readBMP(data, o)
	case TIFF:
		return readTIFF(data, o)
	case PNM:
		return readPNM(data, o)
	case Unknown:
		if len(data) == 0 {
			return inspection.Image{}, fmt.Errorf("%w: the file is empty", ErrDamaged)
		}
		return inspection.Image{}, fmt.Errorf("%w: the bytes are no image that can be read (they begin with % X): %s",
			inspection.ErrImage, data[:min(len(data), 8)], remedy)
	default:
		return inspection.Image{}, fmt.Errorf("%w: %s is not read: %s", inspection.ErrImage, kind, remedy)
	}
}

const remedy = "write PNG, JPEG, BMP, classic TIFF or PGM"

// passThrough wraps a file that is sent undecoded. Width and height stay 0, because the node reads them from the
// header.
func passThrough(format inspection.ImageFormat, data []byte) inspection.Image {
	return inspection.Image{Format: format, Data: inspection.NewBuffer(nil, data)}
}

func readPNG(data []byte, o Options) (inspection.Image, error) {
	h, err := readPNGHeader(data)
	if err != nil {
		return inspection.Image{}, err
	}
	if !h.is16Bit && !h.alpha {
		return passThrough(inspection.FormatPNG, data), nil
	}
	return decode(data, o, png.DecodeConfig, png.Decode, inspection.OrientationOf(data))
}

// decode decodes a file to raw pixels and applies its orientation tag.
func decode(
	data []byte,
	o Options,
	header func(io.Reader) (image.Config, error),
	pixels func(io.Reader) (image.Image, error),
	orientation inspection.Orientation,
) (inspection.Image, error) {
	c, err := header(bytes.NewReader(data))
	if err != nil {
		return inspection.Image{}, classifyDecodeError(err)
	}
	channels, is16Bit := samplesOf(c.ColorModel)
	if err := o.checkSize(c.Width, c.Height, channels); err != nil {
		return inspection.Image{}, err
	}
	if err := o.Levels.require("16 bits"); is16Bit && err != nil {
		return inspection.Image{}, err
	}
	m, err := pixels(bytes.NewReader(data))
	if err != nil {
		return inspection.Image{}, classifyDecodeError(err)
	}
	p, err := flatten(m, o)
	if err != nil {
		return inspection.Image{}, err
	}
	return p.orient(orientation).image(), nil
}

// samplesOf returns how many channels an image with the given colour model has after flatten, and whether the file's
// samples have 16 bits.
func samplesOf(model color.Model) (channels int, is16Bit bool) {
	if palette, ok := model.(color.Palette); ok {
		return paletteChannels(palette), false
	}
	if model == color.GrayModel || model == color.Gray16Model {
		return 1, model == color.Gray16Model
	}
	return 3, model == color.RGBA64Model || model == color.NRGBA64Model
}

// classifyDecodeError distinguishes an unsupported variant from a damaged file.
func classifyDecodeError(err error) error {
	var unsupported tiff.UnsupportedError
	if errors.As(err, &unsupported) || errors.Is(err, bmp.ErrUnsupported) {
		return fmt.Errorf(
			"%w: a form of the format that is not read (%w): write it without compression, with 8 bits a sample",
			inspection.ErrImage, err,
		)
	}
	if errors.Is(err, io.EOF) { // callers would mistake io.EOF for the end of the source
		err = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("%w: %w", ErrDamaged, err)
}

// checkSize checks the declared size against the limit before anything is decoded.
func (o Options) checkSize(width, height, channels int) error {
	if width <= 0 || height <= 0 {
		return fmt.Errorf("%w: the header declares %d x %d px", inspection.ErrImage, width, height)
	}
	if o.MaxBytes > 0 && int64(width) > o.MaxBytes/int64(height) {
		return fmt.Errorf(
			"%w: %d x %d px are more than %d bytes of raw pixels: write JPEG or PNG of 8 bits, "+
				"or raise the agent's watch.max_bytes and the node's limit",
			inspection.ErrImageTooLarge,
			width,
			height,
			o.MaxBytes,
		)
	}
	if o.Admit != nil {
		return o.Admit(width, height, channels)
	}
	return nil
}

// Incomplete returns a message if a JPEG or PNG file lacks its end marker. It returns "" for a complete file and for
// other formats. It does not decode the image, so it cannot detect damage inside the file.
func Incomplete(data []byte) string {
	switch KindOf(data) {
	case JPEG:
		// Look for the end-of-image marker, ignoring the zero padding that some cameras add. JPEG escapes 0xFF bytes,
		// so compressed data cannot be mistaken for the marker.
		if !bytes.HasSuffix(bytes.TrimRight(data, "\x00"), []byte{0xFF, 0xD9}) {
			return "the JPEG has no end mark (FF D9)"
		}
	case PNG:
		if length, _ := scanPNG(data); length == 0 {
			return "the PNG has no end chunk (IEND)"
		}
	case Unknown, BMP, TIFF, PNM: // these formats have no end marker
	}
	return ""
}
