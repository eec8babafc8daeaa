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

// decodeJPEG decodes a JPEG into dst. The caller must allocate dst with 1 or 3 channels, at full size or at 1/2, 1/4 or
// 1/8 scale. The argument `padding` is the number of surplus bytes to tolerate; see checkScans.
//
// libjpeg is called directly, because OpenCV does not report all missing or corrupt data as errors.
//
// Each image gets a new decoder, which takes only microseconds. A reused decoder would carry state over: it could apply
// the previous image's tables, or reject a good image after a damaged one.
func decodeJPEG(data []byte, padding int, dst *Image) error {
	_, err := readJPEG(data, padding, CheckFastJPEG() == nil, dst)
	return err
}

// readJPEG implements decodeJPEG. If tryFast is true it tries the fast decoder in huffman.h first, and reports whether
// that decoder succeeded.
func readJPEG(data []byte, padding int, tryFast bool, dst *Image) (fast bool, err error) {
	return callLibjpeg(data, dst, C.assay_jpeg_options{
		width:   C.uint(dst.frameW),
		height:  C.uint(dst.frameH),
		shrink:  C.uint(dst.frameW / dst.w),
		padding: C.long(padding),
		fast:    C.bool(tryFast),
	})
}

// decodeJPEGPart shrinks a JPEG of the size `full` by 1, 2, 4 or 8, and decodes the area of the result that begins at
// `corner` and has the size of dst. It overlooks damage below that area, so it is for display only.
func decodeJPEGPart(data []byte, full image.Point, shrink int, corner image.Point, dst *Image) error {
	padding, err := checkScans(data)
	if err != nil {
		return err
	}
	_, err = callLibjpeg(data, dst, C.assay_jpeg_options{
		width:   C.uint(full.X),
		height:  C.uint(full.Y),
		shrink:  C.uint(shrink),
		padding: C.long(padding),
		fast:    C.bool(CheckFastJPEG() == nil),
		left:    C.uint(corner.X),
		top:     C.uint(corner.Y),
		columns: C.uint(dst.w),
		rows:    C.uint(dst.h),
	})
	return err
}

func callLibjpeg(data []byte, dst *Image, options C.assay_jpeg_options) (fast bool, err error) {
	options.scans = maxScans
	options.space = C.JCS_GRAYSCALE
	switch {
	case dst.c == 3 && dst.rgb:
		options.space = C.JCS_EXT_RGB
	case dst.c == 3:
		options.space = C.JCS_EXT_BGR
	}
	result := C.assay_decode_jpeg(cBytes(data), C.ulong(len(data)), cBytes(dst.buf), options)
	if result.skipped < 0 {
		return false, fmt.Errorf("%w: JPEG does not decode: %s", inspection.ErrImage, C.GoString(&result.message[0]))
	}
	dst.padded = result.skipped > 0
	return bool(result.fast), nil
}

// tolerateDamage can be passed as the padding argument of decodeJPEG. The decoder then fills in missing data instead of
// failing. Never use it for an image that a model will inspect.
const tolerateDamage = C.ASSAY_TOLERATE_DAMAGE

// writeJPEG encodes the rectangle `part` of image p as a JPEG. The image must be grey or BGR.
func writeJPEG(p *Image, part image.Rectangle) ([]byte, error) {
	const quality = 95 // high enough to preserve fine lines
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
