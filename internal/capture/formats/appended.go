package formats

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// ErrSecondImage is the error for a file for which HasSecondImage is true. It wraps inspection.ErrImage.
var ErrSecondImage = fmt.Errorf("%w: the file contains a second image, which would not be inspected: "+
	"put each image into a file of its own", inspection.ErrImage)

// maxFalseStarts limits how often the bytes behind an image may look like the start of a JPEG or TIFF file without
// being one. Random bytes do so less than once in 10 MB. The limit keeps a crafted file from taking quadratic time.
const maxFalseStarts = 64

// HasSecondImage reports whether a file shows more than one image, of which a decoder would read only the first. That is
// so for an animated PNG, and for a file to which another image file was appended. The pages of a TIFF file are left to
// Read.
//
// Phones and cameras append previews and depth maps to a JPEG file, and declare them in its MPF header (Multi-Picture
// Format, CIPA DC-007). Those do not count. Neither do padding and other data behind the image. The result is false if
// the first image is cut short.
func HasSecondImage(data []byte) bool {
	var end int
	var declared []int
	switch KindOf(data) {
	case JPEG:
		end, declared = scanJPEG(data)
	case PNG:
		var frames uint32
		if end, frames = scanPNG(data); frames > 1 {
			return true
		}
	case BMP:
		end = bmpLength(data)
	case TIFF:
		end = tiffLength(data)
	case PNM:
		end = pnmLength(data)
	case Unknown:
	}
	return end > 0 && end < len(data) && containsImage(data[end:], declared)
}

// containsImage reports whether the bytes behind an image contain another image. `declared` lists the lengths in bytes
// of the JPEG files that do not count.
func containsImage(rest []byte, declared []int) bool {
	// Formats other than those in the loop are noticed only directly behind the image. The signature of JPEG XL has just
	// two bytes, so it would be found in the random padding of a webcam.
	if kind := KindOf(bytes.TrimLeft(rest, "\x00 \t\r\n")); kind != Unknown && kind != JPEG && kind != "JPEG XL" {
		return true
	}
	falseStarts := 0
	for at := 0; at < len(rest) && falseStarts < maxFalseStarts; at++ {
		switch from := rest[at:]; {
		case !mayStartImage(from[0]):
		case bytes.HasPrefix(from, []byte(pngMagic)), bmpLength(from) > 0:
			return true
		case bytes.HasPrefix(from, []byte(jpegMagic)):
			length, _ := scanJPEG(from)
			// A declared length may include padding.
			i := slices.IndexFunc(declared, func(n int) bool { return n >= length && n <= len(from) })
			switch {
			case length == notJPEG:
				falseStarts++
			case length == cutShort || i < 0:
				return true
			default:
				declared = slices.Delete(declared, i, i+1)
				at += length - 1
			}
		case bytes.HasPrefix(from, []byte("II*\x00")), bytes.HasPrefix(from, []byte("MM\x00*")):
			if tiffLength(from) > 0 {
				return true
			}
			falseStarts++
		}
	}
	return falseStarts == maxFalseStarts
}

// mayStartImage reports whether b is the first byte of a JPEG, PNG, BMP or TIFF file.
func mayStartImage(b byte) bool { return b == 0xFF || b == 0x89 || b == 'B' || b == 'I' || b == 'M' }

// IsCutShort reports whether a JPEG or PNG file ends before its image does. Unlike Incomplete, it allows any bytes behind
// the image, such as those that a phone appends.
func IsCutShort(data []byte) bool {
	switch KindOf(data) {
	case JPEG:
		length, _ := scanJPEG(data)
		return length <= 0
	case PNG:
		length, _ := scanPNG(data)
		return length == 0
	default:
		return false
	}
}

// These results of scanJPEG stand for a length that is unknown.
const (
	notJPEG  = 0  // the bytes end, or stop being JPEG, before any pixels
	cutShort = -1 // the same happens after the pixels have begun
)

// scanJPEG returns the length in bytes of the JPEG file at the start of data. It also returns the lengths of the
// further images that the file's MPF header declares, the shortest first.
func scanJPEG(data []byte) (length int, declared []int) {
	const markerTEM, markerRST0, markerRST7, markerSOI, markerAPP2 = 0x01, 0xD0, 0xD7, 0xD8, 0xE2
	failure := notJPEG
	for at := 2; at < len(data); {
		// Search for the next marker, because compressed pixels have no length field. Decoders also skip stray bytes
		// between two segments.
		skipped := bytes.IndexByte(data[at:], markerPrefix)
		if at += skipped; skipped < 0 || at+2 > len(data) {
			break
		}
		switch marker := data[at+1]; {
		case marker == markerPrefix: // a fill byte
			at++
		case marker == 0 || marker == markerTEM || marker >= markerRST0 && marker <= markerRST7:
			at += 2
		case marker == markerEOI && failure == cutShort:
			return at + 2, declared
		case marker == markerEOI || marker == markerSOI || marker < markerSOF0 || at+4 > len(data):
			return failure, nil
		default:
			end := at + 2 + max(2, int(binary.BigEndian.Uint16(data[at+2:])))
			if marker == markerSOS {
				failure = cutShort
			}
			if mpf, ok := bytes.CutPrefix(
				data[at+4:min(end, len(data))],
				[]byte("MPF\x00"),
			); ok &&
				marker == markerAPP2 {
				declared = readMPF(mpf)
			}
			at = end
		}
	}
	return failure, nil
}

// readMPF returns the lengths in bytes of the images that an MPF header lists after the first one, the shortest first.
// It ignores their offsets, because programs that edit a file's metadata often leave the old offsets.
func readMPF(header []byte) (lengths []int) {
	const tagEntries, entrySize, lengthAt = 0xB002, 16, 4
	d, ok := firstDirectory(header)
	for e := d.entries; ok && len(e) > 0; e = e[12:] {
		if d.order.Uint16(e) != tagEntries {
			continue
		}
		entries := d.section(int64(d.order.Uint32(e[8:])), int64(d.order.Uint32(e[4:])))
		for at := entrySize; at+entrySize <= len(entries); at += entrySize {
			lengths = append(lengths, int(d.order.Uint32(entries[at+lengthAt:])))
		}
		break
	}
	slices.Sort(lengths)
	return lengths
}

// scanPNG returns the length in bytes of the PNG file at the start of data, or 0 if the file has no end chunk. It also
// returns the number of frames of an animated PNG, or 0.
func scanPNG(data []byte) (length int, frames uint32) {
	const overhead = 12 // bytes per chunk for its length, type and checksum
	for at := len(pngMagic); len(data)-at >= overhead; {
		chunk := data[at:]
		size := int64(overhead) + int64(binary.BigEndian.Uint32(chunk))
		switch {
		case bytes.HasPrefix(chunk, []byte("\x00\x00\x00\x00IEND\xae\x42\x60\x82")):
			return at + overhead, frames
		case size > int64(len(chunk)):
			return 0, frames
		case string(chunk[4:8]) == "acTL":
			frames = binary.BigEndian.Uint32(chunk[8:])
		}
		at += int(size)
	}
	return 0, frames
}

// bmpLength returns where the pixels of an uncompressed BMP file end, or 0 if data does not begin with such a header.
// The header's own field for the file's size is not used, because many writers get it wrong.
func bmpLength(data []byte) int {
	const pixelsAt, headerSizeAt, widthAt, heightAt, bitsAt, minLength = 10, 14, 18, 22, 28, 30
	le := binary.LittleEndian
	if len(data) < minLength || data[0] != 'B' || KindOf(data) != BMP ||
		!slices.Contains([]uint32{40, 52, 56, 108, 124}, le.Uint32(data[headerSizeAt:])) {
		return 0
	}
	stride := (int64(le.Uint32(data[widthAt:]))*int64(le.Uint16(data[bitsAt:])) + 31) / 32 * 4
	height := int64(int32(le.Uint32(data[heightAt:]))) // The height is negative if the rows are stored top down.
	rows := min(max(height, -height), int64(len(data)))
	return int(min(int64(le.Uint32(data[pixelsAt:]))+min(stride, int64(len(data)))*rows, int64(len(data))))
}

// firstDirectory returns the first directory of data in the TIFF layout, which MPF headers use too.
func firstDirectory(data []byte) (d directory, ok bool) {
	d = directory{file: data, order: binary.LittleEndian}
	if len(data) < 8 {
		return d, false
	}
	if data[0] == 'M' {
		d.order = binary.BigEndian
	}
	at := int64(d.order.Uint32(data[4:]))
	if count := d.section(at, 2); count != nil {
		d.entries = d.section(at+2, 12*int64(d.order.Uint16(count)))
	}
	return d, len(d.entries) > 0
}

// tiffLength returns where the pixels and tags of a TIFF file's first page end, or 0 if data has no such page.
func tiffLength(data []byte) int {
	d, ok := firstDirectory(data)
	if !ok || d.number(tagWidth, 0) == 0 {
		return 0
	}
	end := int64(d.order.Uint32(data[4:])) + int64(len(d.entries))
	valueSizes := [...]int64{
		0,
		1,
		1,
		2,
		4,
		8,
		1,
		1,
		2,
		4,
		8,
		4,
		8,
	} // The index is the tag's type; see TIFF 6.0, section 2.
	for e := d.entries; len(e) > 0; e = e[12:] {
		if kind := int(d.order.Uint16(e[2:])); kind < len(valueSizes) {
			at, n := int64(d.order.Uint32(e[8:])), valueSizes[kind]*int64(d.order.Uint32(e[4:]))
			if n > 4 && d.section(at, n) != nil {
				end = max(end, at+n)
			}
		}
	}
	l := layoutOf(d)
	for i := range min(len(l.offsets), len(l.lengths)) {
		end = max(end, int64(l.offsets[i])+int64(l.lengths[i]))
	}
	return int(min(end, int64(len(data))))
}

// pnmLength returns the least length in bytes that a PGM or PPM file with data's header can have, or 0 if the header is
// damaged.
func pnmLength(data []byte) int {
	r := pnmReader{data[2:]}
	samples := 1
	if data[1] == '3' || data[1] == '6' {
		samples = 3
	}
	for range 2 { // the width and the height
		n, _ := r.number()
		samples = min(samples*min(n, len(data)), len(data))
	}
	if _, err := r.number(); err != nil {
		return 0
	}
	return len(data) - len(r.rest) + 1 + samples
}
