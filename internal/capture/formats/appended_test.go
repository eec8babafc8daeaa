package formats

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"image"
	"image/jpeg"
	"image/png"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"golang.org/x/image/bmp"
	"golang.org/x/image/tiff"
)

func noiseBytes(n int) []byte {
	data := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	return data
}

// noiseFiles returns a noisy grey image of the given width in each format.
func noiseFiles(t testing.TB, width int) map[Kind][]byte {
	im := &image.Gray{Pix: noiseBytes(width * 40), Stride: width, Rect: image.Rect(0, 0, width, 40)}
	files := map[Kind][]byte{PNM: append([]byte("P5 1 40 255\n"), im.Pix[:40]...)}
	for kind, encode := range map[Kind]func(io.Writer, image.Image) error{
		JPEG: func(w io.Writer, m image.Image) error { return jpeg.Encode(w, m, nil) },
		PNG:  png.Encode,
		BMP:  bmp.Encode,
		TIFF: func(w io.Writer, m image.Image) error { return tiff.Encode(w, m, nil) },
	} {
		var file bytes.Buffer
		if err := encode(&file, im); err != nil {
			t.Fatal(err)
		}
		files[kind] = file.Bytes()
	}
	return files
}

// withSegment returns a copy of a JPEG file that begins with one more segment.
func withSegment(file []byte, marker byte, body []byte) []byte {
	length := binary.BigEndian.AppendUint16(nil, uint16(2+len(body)))
	return slices.Concat(file[:2], []byte{0xFF, marker}, length, body, file[2:])
}

// withMPF returns a copy of a JPEG file whose MPF header declares further images of the given lengths.
func withMPF(file []byte, lengths ...int) []byte {
	be := binary.BigEndian
	header := []byte("MPF\x00MM\x00*\x00\x00\x00\x08\x00\x01\xb0\x02\x00\x07")
	header = append(be.AppendUint32(be.AppendUint32(header, uint32(16+16*len(lengths))), 26), make([]byte, 4+16)...)
	for _, n := range lengths {
		header = append(be.AppendUint32(append(header, 0, 0, 0, 0), uint32(n)), make([]byte, 8)...)
	}
	return withSegment(file, 0xE2, header)
}

func TestEveryAppendedImageIsNoticed(t *testing.T) {
	for firstKind, first := range noiseFiles(t, 50) {
		for name, trailer := range map[string][]byte{
			"nothing": nil, "zeros": make([]byte, 999), "noise": noiseBytes(1 << 20), "a line break": []byte("\r\n"),
		} {
			if HasSecondImage(slices.Concat(first, trailer)) {
				t.Errorf("%s followed by %s has a second image", firstKind, name)
			}
		}
		for secondKind, second := range noiseFiles(t, 33) {
			for _, between := range []string{"", "\x00\x00\r\n", "\r\n--cut\r\nContent-Type: image/jpeg\r\n\r\n"} {
				if secondKind == PNM && len(between) > 4 {
					continue // The signature of PGM is too short to be searched for.
				}
				_, err := Read(slices.Concat(first, []byte(between), second), Options{})
				if !errors.Is(err, ErrSecondImage) {
					t.Errorf("%s behind %s and %q was not noticed: %v", secondKind, firstKind, between, err)
				}
			}
		}
	}
}

func TestOnlyDeclaredImagesMayFollowAJPEG(t *testing.T) {
	first, preview, other := noiseFiles(t, 50)[JPEG], noiseFiles(t, 20)[JPEG], noiseFiles(t, 9)[JPEG]
	for name, c := range map[string]struct {
		parts [][]byte
		want  bool
	}{
		"an EXIF thumbnail":         {[][]byte{withSegment(first, 0xE1, preview)}, false},
		"a declared preview":        {[][]byte{withMPF(first, len(preview)), preview}, false},
		"a padded preview":          {[][]byte{withMPF(first, len(preview)+9), preview, make([]byte, 9)}, false},
		"two declared images":       {[][]byte{withMPF(first, len(preview), len(other)), preview, other}, false},
		"a first image cut short":   {[][]byte{first[:len(first)-99]}, false},
		"an image after a preview":  {[][]byte{withMPF(first, len(preview)), preview, other}, true},
		"the same preview twice":    {[][]byte{withMPF(first, len(preview)), preview, preview}, true},
		"another than the declared": {[][]byte{withMPF(first, len(preview)), other}, true},
		"an empty MPF header":       {[][]byte{withMPF(first), other}, true},
		"a second image cut short":  {[][]byte{first, other[:len(other)-9]}, true},
		"endless false starts":      {[][]byte{first, bytes.Repeat([]byte("\xFF\xD8\xFF\x02"), 999)}, true},
	} {
		if got := HasSecondImage(slices.Concat(c.parts...)); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestAnAnimatedPNGHasASecondImage(t *testing.T) {
	const headerEnd = 33
	file := noiseFiles(t, 50)[PNG]
	control := []byte("\x00\x00\x00\x08acTL\x00\x00\x00\x02\x00\x00\x00\x00crc.")
	if !HasSecondImage(slices.Concat(file[:headerEnd], control, file[headerEnd:])) {
		t.Error("the second frame was not noticed")
	}
}

func TestWrappingSaysWhatBytesLookLike(t *testing.T) {
	files := noiseFiles(t, 50)
	encoded := base64.StdEncoding.EncodeToString(files[JPEG])
	asLatin1 := func(data []byte) string {
		var text strings.Builder
		for _, b := range data {
			text.WriteRune(rune(b))
		}
		return text.String()
	}
	for _, c := range []struct{ body, want string }{
		{encoded, "base64"},
		{`{"image": "` + encoded + `"}`, "JSON"},
		{"data:image/jpeg;base64," + encoded, "data URL"},
		{"image=%FF%D8", "fields of a form"},
		{`C:\图像\part 1.JPG`, "file name"},
		{"https://camera/snapshot", "a URL"},
		{"<html>", "HTML"},
		{"[object Object]", "JSON"},
		{"hello\n", "text"},
		{asLatin1(files[JPEG]), "read as text"},
		{asLatin1(files[PNG]), "read as text"},
		{string([]rune(string(files[JPEG]))), "read as text"},
		{string([]rune(string(files[PNG]))), "read as text"},
		{asLatin1(files[TIFF]), "read as text"},
		{"????\x00\x10JFIF", "read as text"},
		{"\xff\xfe/\x009\x00j\x00", "UTF-16"},
		{"--cut\r\nContent-Type: image/png\r\n\r\n" + string(files[PNG]), "headers of a form"},
		{"PK\x03\x04" + string(files[JPEG]), "ZIP"},
		// These are damaged images, which must be recorded.
		{string(make([]byte, 500)), ""},
		{string(noiseBytes(500)), ""},
		{"\x00\x00" + string(files[JPEG][2:]), ""},
		{string(files[JPEG][:2]), ""},
	} {
		if got := Wrapping([]byte(c.body)); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%.30q: got %q, want %q", c.body, got, c.want)
		}
	}
}

func FuzzHasSecondImage(f *testing.F) {
	for _, file := range noiseFiles(f, 2) {
		f.Add(slices.Concat(file, file))
	}
	f.Add(withMPF(noiseFiles(f, 2)[JPEG], 9))
	f.Fuzz(func(_ *testing.T, data []byte) {
		HasSecondImage(data)
		Wrapping(data)
	})
}
