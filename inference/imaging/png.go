package imaging

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/assay-vision/assay/inspection"
)

const pngSignature = "\x89PNG\r\n\x1a\n"

// PNG colour types.
const (
	pngGray      = 0
	pngRGB       = 2
	pngPalette   = 3
	pngGrayAlpha = 4
	pngRGBAlpha  = 6
)

// pngHeaderSize is the combined size of the signature and the IHDR chunk.
const pngHeaderSize = pngIHDRCRC + pngCRCSize

// A PNG chunk consists of a length, a type, the data and a CRC.
const (
	pngLengthSize    = 4
	pngTypeSize      = 4
	pngCRCSize       = 4
	pngChunkOverhead = pngLengthSize + pngTypeSize + pngCRCSize
)

// Chunk types.
const (
	pngChunkHeader       = "IHDR"
	pngChunkTransparency = "tRNS"
	pngChunkEnd          = "IEND"
)

// File offsets of the IHDR chunk, which always comes first.
const (
	pngIHDRLength     = len(pngSignature)
	pngIHDRType       = pngIHDRLength + pngLengthSize
	pngIHDRWidth      = pngIHDRType + pngTypeSize
	pngIHDRHeight     = pngIHDRWidth + 4
	pngIHDRBitDepth   = pngIHDRHeight + 4
	pngIHDRColourType = pngIHDRBitDepth + 1
	pngIHDRCRC        = pngIHDRWidth + pngIHDRDataSize

	pngIHDRDataSize = 13
)

// pngMaxSide is the largest width or height that the specification allows.
const pngMaxSide = 1<<31 - 1

func readPNGHeader(data []byte) (Header, error) {
	if len(data) < len(pngSignature) || string(data[:len(pngSignature)]) != pngSignature {
		return Header{}, fmt.Errorf("%w: no PNG begins with these bytes", inspection.ErrImage)
	}
	badLength := len(data) < pngHeaderSize || binary.BigEndian.Uint32(data[pngIHDRLength:]) != pngIHDRDataSize
	if badLength || string(data[pngIHDRType:pngIHDRWidth]) != pngChunkHeader {
		return Header{}, fmt.Errorf("%w: PNG has no header chunk", inspection.ErrImage)
	}
	if crc32.ChecksumIEEE(data[pngIHDRType:pngIHDRCRC]) != binary.BigEndian.Uint32(data[pngIHDRCRC:]) {
		return Header{}, fmt.Errorf("%w: PNG header is damaged (CRC)", inspection.ErrImage)
	}
	w := binary.BigEndian.Uint32(data[pngIHDRWidth:])
	h := binary.BigEndian.Uint32(data[pngIHDRHeight:])
	depth := data[pngIHDRBitDepth]
	colour := data[pngIHDRColourType]
	if w > pngMaxSide || h > pngMaxSide {
		return Header{}, fmt.Errorf("%w: PNG declares %d x %d px", inspection.ErrImage, w, h)
	}
	if depth == 16 {
		return Header{}, fmt.Errorf("%w: PNG has 16 bits a sample: send 8, scaled as the camera's documents say",
			inspection.ErrImage)
	}
	header := Header{Width: int(w), Height: int(h), Channels: 1}
	switch colour {
	case pngGray:
	case pngRGB, pngPalette:
		header.Channels = 3
	case pngGrayAlpha, pngRGBAlpha:
		return Header{}, fmt.Errorf("%w: PNG has an alpha channel: send grey or RGB without one", inspection.ErrImage)
	default:
		return Header{}, fmt.Errorf("%w: PNG has colour type %d", inspection.ErrImage, colour)
	}
	return header, nil
}

// checkPNG verifies every chunk's CRC and requires an IEND chunk, because libpng does not enforce either. The
// compressed data is left for the decoder to check. Bytes after IEND are ignored.
func checkPNG(data []byte) error {
	for at := len(pngSignature); ; {
		if len(data)-at < pngChunkOverhead {
			return fmt.Errorf("%w: PNG ends before its end chunk", inspection.ErrImage)
		}
		n := int64(binary.BigEndian.Uint32(data[at:]))
		if n > int64(len(data)-at-pngChunkOverhead) {
			return fmt.Errorf("%w: PNG ends inside a chunk", inspection.ErrImage)
		}
		typeAt := at + pngLengthSize
		dataAt := typeAt + pngTypeSize
		kind := string(data[typeAt:dataAt])
		end := dataAt + int(n)
		if crc32.ChecksumIEEE(data[typeAt:end]) != binary.BigEndian.Uint32(data[end:]) {
			return fmt.Errorf("%w: PNG chunk %q is damaged (CRC)", inspection.ErrImage, kind)
		}
		switch kind {
		case pngChunkTransparency:
			return fmt.Errorf("%w: PNG has a transparent colour: send grey or RGB without one", inspection.ErrImage)
		case pngChunkEnd:
			return nil
		}
		at = end + pngCRCSize
	}
}

// afterPNG returns the bytes that follow a PNG's end chunk, or nil if there is no such chunk.
func afterPNG(data []byte) []byte {
	for rest := data[min(len(pngSignature), len(data)):]; len(rest) >= pngChunkOverhead; {
		isEnd := string(rest[pngLengthSize:][:pngTypeSize]) == pngChunkEnd
		rest = rest[min(int64(binary.BigEndian.Uint32(rest))+pngChunkOverhead, int64(len(rest))):]
		if isEnd {
			return rest
		}
	}
	return nil
}
