package formats

import (
	"encoding/binary"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// checkJPEG refuses by the frame header what every node refuses, before it is sent. What it cannot follow is the node's
// to judge.
func checkJPEG(data []byte) error {
	for at := 2; at+4 <= len(data) && data[at] == 0xFF; {
		marker := data[at+1]
		if marker == 0xFF { // a fill byte
			at++
			continue
		}
		body := data[at+4:]
		size := int(binary.BigEndian.Uint16(data[at+2:]))
		switch {
		case marker == 0xF7:
			return fmt.Errorf("%w: JPEG-LS is not read: %s", inspection.ErrImage, remedy)
		case marker == 0xDA || marker == 0xD9 || len(body) < 6:
			return nil
		case marker > 0xC2 && marker <= 0xCF && marker != 0xC4 && marker != 0xC8 && marker != 0xCC:
			return fmt.Errorf(
				"%w: JPEG of kind SOF%d (lossless, arithmetic or hierarchical): send baseline or progressive",
				inspection.ErrImage,
				marker-0xC0,
			)
		case marker >= 0xC0 && marker <= 0xC2:
			if body[0] != 8 {
				return fmt.Errorf("%w: JPEG has %d bits a sample: send 8", inspection.ErrImage, body[0])
			}
			if n := body[5]; n != 1 && n != 3 {
				return fmt.Errorf("%w: JPEG has %d channels: send grey or colour (1 or 3)", inspection.ErrImage, n)
			}
			return nil
		}
		at += 2 + size
	}
	return nil
}

// pngHeader is what decides whether a PNG can be sent as it is.
type pngHeader struct {
	deep  bool // 16 bits a sample
	alpha bool // an alpha channel or a transparent colour
}

// readPNGHeader reads the chunks before the pixels.
func readPNGHeader(data []byte) (pngHeader, error) {
	var h pngHeader
	for at := 8; ; {
		if len(data)-at < 12 {
			return h, fmt.Errorf("%w: the PNG ends before its pixels", ErrDamaged)
		}
		size := int64(binary.BigEndian.Uint32(data[at:]))
		if size > int64(len(data)-at-12) {
			return h, fmt.Errorf("%w: the PNG ends inside a chunk", ErrDamaged)
		}
		body := data[at+8 : at+8+int(size)]
		switch kind := string(data[at+4 : at+8]); {
		case kind == "IHDR" && size == 13:
			h.deep = body[8] == 16
			h.alpha = body[9] >= 4
		case kind == "tRNS":
			h.alpha = true
		case kind == "IDAT" || kind == "IEND":
			return h, nil
		}
		at += 12 + int(size)
	}
}
