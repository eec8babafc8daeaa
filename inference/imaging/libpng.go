//go:build gocv_specific_modules

package imaging

/*
#cgo pkg-config: libpng
#include "libpng.h"
*/
import "C"

import (
	"bytes"
	"fmt"
	"image"
	"io"

	"github.com/assay-vision/assay/inspection"
)

// readPNG decodes a PNG into the buffer `out`, with 1 (grey) or 3 (BGR) channels. The buffer must be exactly the size
// of the decoded image.
func readPNG(data, out []byte, height, channels int) error {
	var message [C.ASSAY_PNG_MESSAGE]C.char
	status := C.assay_decode_png(
		cBytes(data),
		C.size_t(len(data)),
		cBytes(out),
		C.size_t(len(out)/height),
		C.uint(height),
		C.int(channels/3),
		&message[0],
	)
	if status < 0 {
		return fmt.Errorf("%w: PNG does not decode: %s", inspection.ErrImage, C.GoString(&message[0]))
	}
	return nil
}

// GreyPNG encodes an image as an 8-bit grey PNG. An empty image is an error.
func GreyPNG(im *image.Gray) ([]byte, error) {
	file, err := pngOf(im.Pix, im.Rect.Size(), im.Stride, 1)
	return bytes.Clone(file), err
}

// WritePNG writes the image as an 8-bit grey or RGB PNG. The image must come from DecodeForDisplay.
func (p *Image) WritePNG(w io.Writer) error {
	file, err := pngOf(p.buf, image.Pt(p.w, p.h), p.w*p.c, p.c)
	if err == nil {
		_, err = w.Write(file)
	}
	return err
}

// pngOf encodes grey or BGR pixels. For speed it uses a single filter, whereas image/png tries five on each row.
// The result has more capacity than the pixels have bytes.
func pngOf(pixels []byte, size image.Point, stride, channels int) ([]byte, error) {
	if size.X < 1 || size.Y < 1 {
		return nil, fmt.Errorf("%w: a PNG needs at least one pixel", inspection.ErrInvalid)
	}
	out := make([]byte, (size.X*channels+1)*size.Y*5/4+1024) // enough even for incompressible data
	var message [C.ASSAY_PNG_MESSAGE]C.char
	n := C.assay_encode_png(cBytes(pixels), C.uint(size.X), C.uint(size.Y), C.size_t(stride), C.int(channels/3),
		cBytes(out), C.size_t(len(out)), &message[0])
	if n < 0 {
		return nil, fmt.Errorf("encode a PNG: %s", C.GoString(&message[0]))
	}
	return out[:n], nil
}

func libpngVersion() string { return C.GoString(C.png_get_libpng_ver(nil)) }
