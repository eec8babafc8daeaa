//go:build gocv_specific_modules

package imaging

/*
#cgo pkg-config: libjpeg
#include "libjpeg.h"
*/
import "C"

import (
	"fmt"
	"image"
	"unsafe"

	"github.com/assay-vision/assay/inspection"
)

// decodeJPEG writes data's pixels into dst, which has the size that the header declares, or an eighth, quarter or half
// of it, and 1 (grey: libjpeg then leaves the colours out) or 3 channels, in its order. Every coefficient is read at
// every scale, and what is missing or damaged is found alike. padding is how many bytes the scans may have too many,
// see checkScans. libjpeg, unlike OpenCV, can be told to stop where data are missing or damaged. Each image gets a
// decoder of its own (some microseconds): a reused one remembers the tables of the image before, lends them to an
// image that lost its own, and after some damaged images refuses good ones.
func decodeJPEG(data []byte, padding int, dst *Picture) error {
	space := C.int(C.JCS_GRAYSCALE)
	switch {
	case dst.c == 3 && dst.rgb:
		space = C.JCS_EXT_RGB
	case dst.c == 3:
		space = C.JCS_EXT_BGR
	}
	var message [C.JMSG_LENGTH_MAX]C.char
	skipped := C.assay_decode_jpeg(
		cBytes(data),
		C.ulong(len(data)),
		cBytes(dst.buf),
		C.uint(dst.frameW),
		C.uint(dst.frameH),
		C.uint(dst.frameW/dst.w),
		space,
		maxScans,
		C.long(padding),
		&message[0],
	)
	if skipped < 0 {
		return fmt.Errorf("%w: JPEG does not decode: %s", inspection.ErrImage, C.GoString(&message[0]))
	}
	dst.padded = skipped > 0
	return nil
}

// tolerateDamage, as decodeJPEG's padding, lets libjpeg fill in what is missing. Never use it for a model's input.
const tolerateDamage = C.ASSAY_TOLERATE_DAMAGE

// writeJPEG encodes a part of p, which is grey or BGR.
func writeJPEG(p *Picture, part image.Rectangle) ([]byte, error) {
	const quality = 95 // fine lines stay as they are
	var (
		out     *C.char
		size    C.size_t
		message [C.JMSG_LENGTH_MAX]C.char
	)
	first := p.buf[(part.Min.Y*p.w+part.Min.X)*p.c:]
	failed := C.assay_encode_jpeg(cBytes(first), C.uint(part.Dx()), C.uint(part.Dy()), C.size_t(p.w*p.c), C.int(p.c),
		quality, &out, &size, &message[0])
	defer C.free(unsafe.Pointer(out))
	if failed != 0 {
		return nil, fmt.Errorf("encode a JPEG: %s", C.GoString(&message[0]))
	}
	return C.GoBytes(unsafe.Pointer(out), C.int(size)), nil
}
