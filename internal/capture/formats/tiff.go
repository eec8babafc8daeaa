package formats

import (
	"encoding/binary"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// maxPages bounds the directories that are followed: a damaged file may contain a cycle.
const maxPages = 1 << 16

// The Compression tag of TIFF 6.0, and the range of its CCITT fax values.
const (
	compressionTag      = 259
	compressionCCITTRLE = 2
	compressionCCITTT6  = 4
)

// checkTIFF rejects files that the decoder would silently misread, such as one with several pages.
func checkTIFF(data []byte) error {
	order := byteOrder(data)
	if order == nil || len(data) < 8 {
		return ErrDamaged
	}
	pages := 0
	for at := int64(order.Uint32(data[4:])); at != 0; pages++ {
		if pages == maxPages || at+2 > int64(len(data)) {
			return fmt.Errorf("%w: TIFF: directory %d is not in the file", ErrDamaged, pages+1)
		}
		n := int64(order.Uint16(data[at:]))
		entries := data[at+2:]
		if int64(len(entries)) < 12*n+4 {
			return fmt.Errorf("%w: TIFF: directory %d is not in the file", ErrDamaged, pages+1)
		}
		if pages == 0 {
			// The decoder shows some of them as negatives (golang.org/x/image v0.49.0).
			if c := compression(order, entries[:12*n]); c >= compressionCCITTRLE && c <= compressionCCITTT6 {
				return fmt.Errorf("%w: a TIFF compressed as a fax is not read: write it without compression",
					inspection.ErrImage)
			}
		}
		at = int64(order.Uint32(entries[12*n:]))
	}
	if pages > 1 {
		return fmt.Errorf("%w: the TIFF holds %d pages: write one a file", inspection.ErrImage, pages)
	}
	return nil
}

func byteOrder(data []byte) binary.ByteOrder {
	switch {
	case len(data) > 1 && data[0] == 'I' && data[1] == 'I':
		return binary.LittleEndian
	case len(data) > 1 && data[0] == 'M' && data[1] == 'M':
		return binary.BigEndian
	}
	return nil
}

// compression returns the Compression tag from a directory's 12-byte entries. The default is 1, uncompressed.
func compression(order binary.ByteOrder, entries []byte) int {
	for ; len(entries) >= 12; entries = entries[12:] {
		if order.Uint16(entries) == compressionTag {
			return int(order.Uint16(entries[8:]))
		}
	}
	return 1
}
