//go:build gocv_specific_modules

package imaging

/*
#cgo pkg-config: libpng
#include "libpng.h"
*/
import "C"

import (
	"fmt"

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

func libpngVersion() string { return C.GoString(C.png_get_libpng_ver(nil)) }
