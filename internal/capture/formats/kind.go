package formats

import (
	"bytes"
	"path"
	"slices"
	"strings"
)

// Kind is a file format, detected from its magic bytes.
type Kind string

// The supported formats. KindOf also returns the names of some unsupported ones.
const (
	Unknown Kind = ""
	JPEG    Kind = "JPEG"
	PNG     Kind = "PNG"
	BMP     Kind = "BMP"
	TIFF    Kind = "TIFF"
	PNM     Kind = "PGM or PPM"
)

// signature contains the magic bytes at the start of a file format. A dot matches any byte.
type signature struct {
	bytes string
	kind  Kind
}

const jpegMagic, pngMagic = "\xFF\xD8\xFF", "\x89PNG\r\n\x1a\n"

// signatures lists the formats of images. The first match wins.
var signatures = []signature{
	{jpegMagic, JPEG},
	{pngMagic, PNG},
	{"BM....\x00\x00\x00\x00", BMP},
	{"II*\x00", TIFF},
	{"MM\x00*", TIFF},
	{"II+\x00", "BigTIFF"},
	{"MM\x00+", "BigTIFF"},
	{"RIFF....WEBP", "WebP"},
	{"GIF8", "GIF"},
	{"\x00\x00\x00\x0CjP  ", "JPEG 2000"},
	{"\xFF\x4F\xFF\x51", "JPEG 2000"},
	{"\x00\x00\x00\x0CJXL ", "JPEG XL"},
	{"\xFF\x0A", "JPEG XL"},
	{"....ftyphei", "HEIC"},
	{"....ftypmif1", "HEIC"},
	{"....ftypavi", "AVIF"},
	{"\x76\x2F\x31\x01", "OpenEXR"},
	{"8BPS", "Photoshop's format"},
	{"SIMPLE  =", "FITS"},
}

// match returns the kind of the first signature that data begins with, or Unknown.
func match(signatures []signature, data []byte) Kind {
	for _, s := range signatures {
		if len(data) < len(s.bytes) {
			continue
		}
		same := true
		for i := range len(s.bytes) {
			same = same && (s.bytes[i] == '.' || s.bytes[i] == data[i])
		}
		if same {
			return s.kind
		}
	}
	return Unknown
}

// KindOf detects a file's format by its first bytes.
func KindOf(data []byte) Kind {
	if kind := match(signatures, data); kind != Unknown {
		return kind
	}
	hasMagic := len(data) > 2 && data[0] == 'P' && data[1] >= '1' && data[1] <= '7'
	if hasMagic && bytes.IndexByte([]byte(" \t\r\n#"), data[2]) >= 0 {
		return PNM
	}
	return Unknown
}

// imageExtensions lists the file extensions of images. It includes unsupported formats, so that such files cause an
// error instead of being ignored.
var imageExtensions = []string{
	".jpg",
	".jpeg",
	".jpe",
	".jfif",
	".png",
	".bmp",
	".dib",
	".tif",
	".tiff",
	".pgm",
	".ppm",
	".pnm",
	".pbm",
	".webp",
	".gif",
	".jp2",
	".j2k",
	".jpx",
	".jls",
	".jxl",
	".heic",
	".heif",
	".avif",
	".exr",
	".psd",
	".dng",
	".raw",
	".hobj",
	".ima",
}

// HasImageExtension reports whether a file name has the extension of an image format.
func HasImageExtension(name string) bool {
	return slices.Contains(imageExtensions, strings.ToLower(path.Ext(name)))
}
