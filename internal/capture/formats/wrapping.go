package formats

import (
	"bytes"
	"regexp"
	"unicode/utf8"
)

// containers lists the magic bytes of files that may have an image inside, but are not an image themselves.
var containers = []signature{
	{"\x1f\x8b\x08", "a gzip file"},
	{"PK\x03\x04", "a ZIP archive"},
	{"7z\xbc\xaf\x27\x1c", "a 7-Zip archive"},
	{"Rar!\x1a\x07", "a RAR archive"},
	{"\x28\xb5\x2f\xfd", "a Zstandard file"},
	{"\xfd7zXZ\x00", "an XZ file"},
	{"BZh.1AY&SY", "a bzip2 file"},
	{"\x04\x22\x4d\x18", "an LZ4 file"},
	{"\x78\x01", "zlib data"},
	{"\x78\x9c", "zlib data"},
	{"\x78\xda", "zlib data"},
	{"%PDF-", "a PDF file"},
	{"\x93NUMPY", "a NumPy array"},
	{"....ftyp", "a video file"},
	{"RIFF....AVI ", "a video file"},
	{"\x1a\x45\xdf\xa3", "a video file"},
	{"\xff\xfe.\x00", "text in UTF-16"},
	{"\xff\xfe\xfd\xff", "text in UTF-16"},
	{"\xfe\xff\x00", "text in UTF-16"},
}

// texts describes the kinds of text that programs send by mistake instead of an image file. The first match wins.
var texts = []struct {
	start       *regexp.Regexp
	description string
}{
	{regexp.MustCompile(`^\s*"?data:`), "a data URL"},
	{regexp.MustCompile(`^\x{feff}?\s*[\[{"]`), "JSON"},
	{regexp.MustCompile(`^\x{feff}?\s*<`), "XML or HTML"},
	{regexp.MustCompile(`^\s*--`), "a form"},
	{regexp.MustCompile(`^[a-z]+://`), "a URL"},
	{regexp.MustCompile(`(?i)^[^\n]*\.(jpe?g|png|bmp|tiff?)\s*$`), "a file name (curl needs an @ before the name)"},
	{regexp.MustCompile(`^[\w+/\r\n-]{60}`), "text in base64"},
	{regexp.MustCompile(`^[\w.-]+=`), "the fields of a form"},
}

// wrappingHead is how many of a file's first bytes Wrapping examines closely.
const wrappingHead = 2048

// Wrapping says what bytes that cannot be decoded look like, for example "text in base64" or "a ZIP archive". It returns
// "" if the bytes look like nothing in particular, as those of an image with a damaged header do.
func Wrapping(data []byte) string {
	if container := match(containers, data); container != Unknown {
		return string(container)
	}
	const tarMagicAt = 257
	if len(data) > tarMagicAt && bytes.HasPrefix(data[tarMagicAt:], []byte("ustar")) {
		return "a tar archive"
	}
	head := data[:min(len(data), wrappingHead)]
	if isRecoded(data) {
		return "an image file that was read as text"
	}
	if IsText(data) {
		for _, text := range texts {
			if text.start.Match(head) {
				return text.description
			}
		}
		return "text"
	}
	for _, magic := range []string{jpegMagic, pngMagic} {
		if at := bytes.Index(head, []byte(magic)); at > 0 && IsText(head[:at]) {
			return "an image behind some text, such as the headers of a form"
		}
	}
	return ""
}

// recodedAsASCII matches the start of a PNG or JPEG file in which a question mark has replaced each byte above 127.
var recodedAsASCII = regexp.MustCompile(`^(\?PNG\r?\n|\?{3})`)

// isRecoded reports whether data is a binary file that a program has decoded as text and encoded again. Such data has
// control characters and many characters beyond ASCII, and yet is valid UTF-8.
func isRecoded(data []byte) bool {
	const minExtraBytes = 16
	return utf8.Valid(data) && !IsText(data) &&
		(len(data)-utf8.RuneCount(data) >= minExtraBytes || recodedAsASCII.Match(data))
}

// IsText reports whether data is UTF-8 text, with no control characters other than white space.
func IsText(data []byte) bool {
	isControl := func(r rune) bool { return r < ' ' && r != '\t' && r != '\n' && r != '\r' }
	return utf8.Valid(data) && !bytes.ContainsFunc(data, isControl)
}
