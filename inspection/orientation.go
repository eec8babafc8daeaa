package inspection

import (
	"bytes"
	"encoding/binary"
)

// Orientation is the value of EXIF/TIFF tag 274: how to rotate or flip a stored image to make it upright. Browsers,
// labelling tools and trainers apply it, so boxes refer to the upright image. 0 (no tag) and 1 mean no change.
type Orientation uint8

// NeedsTransform reports whether the stored pixels must be moved.
func (o Orientation) NeedsTransform() bool { return o >= 2 && o <= 8 }

// Size returns the upright image's size for the stored one's, and the other way round.
func (o Orientation) Size(width, height int) (int, int) {
	if o >= 5 && o <= 8 {
		return height, width
	}
	return width, height
}

// Stored returns where the pixel (x, y) of the upright image lies in the stored one, which is width x height px.
func (o Orientation) Stored(x, y, width, height int) (int, int) {
	switch o {
	case 2:
		return width - 1 - x, y
	case 3:
		return width - 1 - x, height - 1 - y
	case 4:
		return x, height - 1 - y
	case 5:
		return y, x
	case 6:
		return y, height - 1 - x
	case 7:
		return width - 1 - y, height - 1 - x
	case 8:
		return width - 1 - y, x
	default:
		return x, y
	}
}

// OrientationOf reads the tag from a JPEG's first Exif segment, or from a PNG's eXIf chunk before the pixel data, as
// browsers do. It returns 0 if the tag is missing or damaged.
func OrientationOf(data []byte) Orientation {
	switch {
	case bytes.HasPrefix(data, []byte("\xff\xd8")):
		return jpegOrientation(data[2:])
	case bytes.HasPrefix(data, []byte("\x89PNG\r\n\x1a\n")):
		return pngOrientation(data[8:])
	}
	return 0
}

func jpegOrientation(data []byte) Orientation {
	for {
		// A marker follows 0xFF, or several.
		at := max(bytes.IndexByte(data, 0xFF), 0)
		for at < len(data) && data[at] == 0xFF {
			at++
		}
		if data = data[at:]; len(data) < 3 || data[0] == 0xDA || data[0] == 0xD9 {
			return 0
		}
		marker := data[0]
		if data = data[1:]; marker <= 0x01 || marker >= 0xD0 && marker <= 0xD8 {
			continue // no length follows
		}
		n := int(binary.BigEndian.Uint16(data))
		if n < 2 || n > len(data) {
			return 0
		}
		if exif, ok := bytes.CutPrefix(data[2:n], []byte("Exif\x00")); ok && marker == 0xE1 && len(exif) > 0 {
			return TIFFOrientation(exif[1:])
		}
		data = data[n:]
	}
}

func pngOrientation(data []byte) Orientation {
	for len(data) >= 12 {
		n := int64(binary.BigEndian.Uint32(data))
		kind := string(data[4:8])
		if n > int64(len(data)-12) || kind == "IDAT" || kind == "IEND" {
			return 0
		}
		if kind == "eXIf" {
			return TIFFOrientation(data[8 : 8+n])
		}
		data = data[12+n:]
	}
	return 0
}

// TIFFOrientation reads the tag from the first directory of a TIFF file, which is also the form of Exif data. 0: there
// is none, or it cannot be read.
func TIFFOrientation(data []byte) Orientation {
	if len(data) < 8 {
		return 0
	}
	var order binary.ByteOrder = binary.LittleEndian
	switch string(data[:4]) {
	case "II*\x00":
	case "MM\x00*":
		order = binary.BigEndian
	default:
		return 0
	}
	at := int64(order.Uint32(data[4:]))
	if at+2 > int64(len(data)) {
		return 0
	}
	entries := int(order.Uint16(data[at:]))
	for entry := data[at+2:]; entries > 0 && len(entry) >= 12; entry, entries = entry[12:], entries-1 {
		if order.Uint16(entry) != 274 {
			continue
		}
		const short = 3
		if o := order.Uint16(entry[8:]); order.Uint16(entry[2:]) == short && order.Uint32(entry[4:]) == 1 && o <= 8 {
			return Orientation(o)
		}
		return 0
	}
	return 0
}
