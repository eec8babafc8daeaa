package formats

import (
	"bytes"
	"encoding/binary"
	"errors"
	"image"
	"image/color"
	"image/draw"
	"image/jpeg"
	"image/png"
	"strings"
	"testing"

	"golang.org/x/image/bmp"
	"golang.org/x/image/tiff"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
)

// The test images are 5 x 3 px, so that their rows need padding in formats that align rows.
var frame = image.Rect(0, 0, 5, 3)

func value(x, y int) byte { return byte(10 + 40*x + 7*y) }

func gray() *image.Gray {
	m := image.NewGray(frame)
	for i := range m.Pix {
		m.Pix[i] = value(i%5, i/5)
	}
	return m
}

func colours() *image.NRGBA {
	m := image.NewNRGBA(frame)
	for i := range 15 {
		v := value(i%5, i/5)
		m.SetNRGBA(i%5, i/5, color.NRGBA{v, 255 - v, 7, 255})
	}
	return m
}

// gray12Bit returns the same image as gray, scaled to 12 bits.
func gray12Bit() *image.Gray16 {
	m := image.NewGray16(frame)
	for i := range 15 {
		m.SetGray16(i%5, i/5, color.Gray16{Y: uint16((int(value(i%5, i/5))*4095 + 127) / 255)})
	}
	return m
}

func encode(t *testing.T, m image.Image, encoder func(*bytes.Buffer, image.Image) error) []byte {
	t.Helper()
	var out bytes.Buffer
	if err := encoder(&out, m); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func asBMP(b *bytes.Buffer, m image.Image) error  { return bmp.Encode(b, m) }
func asPNG(b *bytes.Buffer, m image.Image) error  { return png.Encode(b, m) }
func asJPEG(b *bytes.Buffer, m image.Image) error { return jpeg.Encode(b, m, nil) }
func asTIFF(b *bytes.Buffer, m image.Image) error { return tiff.Encode(b, m, nil) }
func asDeflated(b *bytes.Buffer, m image.Image) error {
	return tiff.Encode(b, m, &tiff.Options{Compression: tiff.Deflate, Predictor: true})
}

func TestReadDecodesVisionPCFormats(t *testing.T) {
	grey, rgb := gray(), colours()
	opaque := image.NewPaletted(frame, color.Palette{color.NRGBA{10, 10, 10, 255}, color.NRGBA{200, 0, 0, 255}})
	opaque.Pix[3] = 1
	alpha := image.NewNRGBA64(frame)
	draw.Draw(alpha, frame, rgb, image.Point{}, draw.Src)
	twelve := Levels{White: 4095}
	for name, c := range map[string]struct {
		data   []byte
		levels Levels
		want   image.Image
		bytes  int
	}{
		"BMP, grey":             {encode(t, grey, asBMP), Levels{}, grey, 1},
		"BMP, colour":           {encode(t, rgb, asBMP), Levels{}, rgb, 3},
		"BMP, palette":          {encode(t, opaque, asBMP), Levels{}, opaque, 3},
		"TIFF, grey":            {encode(t, grey, asTIFF), Levels{}, grey, 1},
		"TIFF, colour, deflate": {encode(t, rgb, asDeflated), Levels{}, rgb, 3},
		"TIFF, 12 of 16 bits":   {encode(t, gray12Bit(), asTIFF), twelve, grey, 1},
		"PNG, 12 of 16 bits":    {encode(t, gray12Bit(), asPNG), twelve, grey, 1},
		"PNG, 16 bits, colour":  {encode(t, alpha, asPNG), Levels{White: 65535}, rgb, 3},
		"PGM":                   {append([]byte("P5\n# by a test\n5 3\n255\n"), grey.Pix...), Levels{}, grey, 1},
		"PGM, plain":            {[]byte("P2 5 3 255 10 50 90 130 170 17 57 97 137 177 24 64 104 144 184"), Levels{}, grey, 1},
		"PGM, 12 bits":          {append([]byte("P5 5 3 4095\n"), gray12Bit().Pix...), twelve, grey, 1},
		"PPM":                   {append([]byte("P6 5 3 255\n"), rgbOf(rgb)...), Levels{}, rgb, 3},
	} {
		im, err := Read(c.data, Options{Levels: c.levels})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if err := im.Validate(); err != nil || im.Format != inspection.FormatRaw ||
			im.PixelFormat.BytesPerPixel() != c.bytes {
			t.Errorf("%s: format %s, %d bytes a pixel, error %v; want raw pixels of %d",
				name, im.Format, im.PixelFormat.BytesPerPixel(), err, c.bytes)
			continue
		}
		want := rgbOf(c.want)
		for i := range 15 {
			got := im.Data.Bytes()[i*c.bytes : (i+1)*c.bytes]
			if !bytes.Equal(got, want[3*i:3*i+c.bytes]) {
				t.Errorf("%s: pixel %d is %v, want %v", name, i, got, want[3*i:3*i+c.bytes])
				break
			}
		}
	}
}

func rgbOf(m image.Image) []byte {
	var out []byte
	for i := range 15 {
		c := color.NRGBAModel.Convert(m.At(i%5, i/5)).(color.NRGBA) //nolint:forcetypeassert // what the model gives
		out = append(out, c.R, c.G, c.B)
	}
	return out
}

func TestSupportedImagesPassThroughUnchanged(t *testing.T) {
	for format, data := range map[inspection.ImageFormat][]byte{
		inspection.FormatJPEG: encode(t, colours(), asJPEG),
		inspection.FormatPNG:  encode(t, gray(), asPNG),
	} {
		im, err := Read(data, Options{})
		if err != nil || im.Format != format || !bytes.Equal(im.Data.Bytes(), data) {
			t.Errorf("%s became %s of %d bytes, error %v; want the file's %d",
				format, im.Format, im.Data.Len(), err, len(data))
		}
	}
}

// withAlpha forces an encoder to write an alpha channel, even for an opaque image.
type withAlpha struct{ *image.NRGBA }

func (withAlpha) Opaque() bool { return false }

// A fully opaque alpha channel can be dropped, but an image with transparent pixels must be refused.
func TestReadAcceptsOnlyOpaqueAlpha(t *testing.T) {
	m := colours()
	im, err := Read(encode(t, withAlpha{m}, asPNG), Options{})
	if err != nil || im.Format != inspection.FormatRaw || !bytes.Equal(im.Data.Bytes(), rgbOf(m)) {
		t.Errorf("opaque: format %s, error %v; want its pixels", im.Format, err)
	}
	m.SetNRGBA(4, 2, color.NRGBA{1, 2, 3, 254})
	_, err = Read(encode(t, m, asPNG), Options{})
	if !errors.Is(err, inspection.ErrImage) || !strings.Contains(err.Error(), "alpha") {
		t.Errorf("one pixel shines through: %v, want an error that names alpha", err)
	}
}

// secondPage turns a TIFF into a two-page TIFF, by appending a copy of its image file directory.
func secondPage(data []byte) []byte {
	out := bytes.Clone(data)
	order := binary.LittleEndian
	first := order.Uint32(out[4:])
	link := int(first) + 2 + 12*int(order.Uint16(out[first:]))
	order.PutUint32(out[link:], uint32(len(out)))
	return append(append(out, out[first:link]...), 0, 0, 0, 0)
}

func TestReadErrorsGiveReasonAndRemedy(t *testing.T) {
	two := secondPage(encode(t, gray(), asTIFF))
	grey := encode(t, gray(), asBMP)
	for name, c := range map[string]struct {
		data    []byte
		damaged bool
		words   []string
	}{
		"nothing":              {nil, true, []string{"empty"}},
		"text":                 {[]byte("a label"), false, []string{"no image", "61 20 6C"}},
		"WebP":                 {[]byte("RIFF\x10\x00\x00\x00WEBPVP8 "), false, []string{"WebP", "write PNG"}},
		"TIFF of two pages":    {two, false, []string{"2 pages", "one per file"}},
		"a fax":                {[]byte("II*\x00\x08\x00\x00\x00\x01\x00\x03\x01\x03\x00\x01\x00\x00\x00\x04\x00\x00\x00\x00\x00\x00\x00"), false, []string{"fax"}},
		"deep TIFF, no levels": {encode(t, gray12Bit(), asTIFF), false, []string{"8 bits", "0:4095"}},
		"deep PNG, no levels":  {encode(t, gray12Bit(), asPNG), false, []string{"8 bits", "0:4095"}},
		"PGM of 10 bits":       {[]byte("P5 1 1 1023\n\x00\x01"), false, []string{"1023", "levels"}},
		"two plain PGMs":       {[]byte("P2 1 1 255 1\n# next\nP2 1 1 255 2"), false, []string{"second image"}},
		"two plain PPMs":       {[]byte("P3 1 1 255 1 2 3 P3 1 1 255 1 2 3"), false, []string{"second image"}},
		"two PGMs with a gap":  {[]byte("P5 1 1 255\n\x01\nP5 1 1 255\n\x01"), false, []string{"second image"}},
		"two PGMs in a file":   {[]byte("P5 1 1 255\n\x01P5 1 1 255\n\x01"), false, []string{"second image"}},
		"cut PGM":              {[]byte("P5 5 3 255\n123"), true, []string{"cut short"}},
		"cut BMP":              {grey[:len(grey)-1], true, []string{"cut short"}},
		"a huge BMP": {
			[]byte("BM\x00\x00\x00\x00\x00\x00\x00\x00\x36\x00\x00\x00\x28\x00" +
				"\x00\x00\x00\x00\x01\x00\x00\x00\x01\x00\x01\x00\x18\x00" + strings.Repeat("\x00", 24)),
			false,
			[]string{"65536 x 65536", "max_bytes"},
		},
	} {
		_, err := Read(c.data, Options{MaxBytes: 1 << 20})
		if !errors.Is(err, inspection.ErrImage) || errors.Is(err, ErrDamaged) != c.damaged {
			t.Errorf("%s: %v, damaged %t; want an ErrImage, damaged %t",
				name, err, errors.Is(err, ErrDamaged), c.damaged)
			continue
		}
		for _, w := range c.words {
			if !strings.Contains(err.Error(), w) {
				t.Errorf("%s: %q does not say %q", name, err, w)
			}
		}
	}
}

// Read must refuse a truncated file if any pixels are missing. It may accept a file that has lost only metadata, such
// as the resolution at the end of a TIFF.
func TestReadRejectsTruncatedFiles(t *testing.T) {
	for name, data := range map[string][]byte{
		"BMP":           encode(t, colours(), asBMP),
		"TIFF":          encode(t, gray(), asTIFF),
		"deflated TIFF": encode(t, colours(), asDeflated),
		"deep PNG":      encode(t, gray12Bit(), asPNG),
		"PGM":           append([]byte("P5 5 3 255\n"), gray().Pix...),
	} {
		levels := Options{Levels: Levels{White: 4095}}
		whole, err := Read(data, levels)
		if err != nil {
			t.Fatal(err)
		}
		for n := range len(data) - 1 {
			if cut, err := Read(data[:n], levels); err == nil && !bytes.Equal(cut.Data.Bytes(), whole.Data.Bytes()) {
				t.Errorf("%s: %d of %d bytes are read as another image", name, n, len(data))
			}
		}
	}
}

// This package's JPEG header check must refuse the same files as a node's decoder does, with the same messages.
func TestHeaderCheckAgreesWithTheNode(t *testing.T) {
	whole := encode(t, colours(), asJPEG)
	sof := bytes.Index(whole, []byte{0xFF, 0xC0})
	change := func(at int, b byte) []byte {
		data := bytes.Clone(whole)
		data[sof+at] = b
		return data
	}
	for name, data := range map[string][]byte{
		"baseline":   whole,
		"12 bits":    change(4, 12),
		"CMYK":       change(9, 4),
		"lossless":   change(1, 0xC3),
		"arithmetic": change(1, 0xC9),
	} {
		im, err := Read(data, Options{})
		if err == nil {
			_, err = imaging.ReadHeader(im, imaging.Limits{})
			if err != nil {
				t.Errorf("%s: sent, and the node says %v", name, err)
			}
			continue
		}
		_, want := imaging.ReadHeader(
			inspection.Image{Format: inspection.FormatJPEG, Data: inspection.NewBuffer(nil, data)}, imaging.Limits{},
		)
		if want == nil || err.Error() != want.Error() {
			t.Errorf("%s: %v\nthe node says %v", name, err, want)
		}
	}
	_, err := Read([]byte("\xFF\xD8\xFF\xF7\x00\x0B\x08\x00\x01\x00\x01\x01\x01\x11\x00"), Options{})
	if err == nil || !strings.Contains(err.Error(), "JPEG-LS") {
		t.Errorf("JPEG-LS: %v, want an error that names it", err)
	}
}

// Read must apply orientation tags in the same way as a node's decoder.
func TestOrientationTagsAreFollowed(t *testing.T) {
	data := encode(t, gray(), asTIFF)
	order := binary.LittleEndian
	first := order.Uint32(data[4:])
	entry := data[first+2:]
	// Find the place for an orientation tag (274) among the TIFF's sorted tags. First skip to tag 262.
	for order.Uint16(entry) != 262 {
		entry = entry[12:]
	}
	// Skip to the first tag numbered 274 or higher. That entry will be replaced by the orientation tag.
	entry = entry[12:]
	for order.Uint16(entry) < 274 {
		entry = entry[12:]
	}
	// Overwrite the tag SamplesPerPixel (277). It is not needed, because its default of 1 is correct here.
	if tag := order.Uint16(entry); tag != 277 {
		t.Fatalf("tag %d follows, want 277", tag)
	}
	order.PutUint16(entry, 274)
	order.PutUint16(entry[8:], 6)
	im, err := Read(data, Options{})
	if err != nil || im.Width != 3 || im.Height != 5 {
		t.Fatalf("%d x %d px, error %v; want 3 x 5", im.Width, im.Height, err)
	}
	if got, want := im.Data.Bytes()[:3], []byte{value(0, 2), value(0, 1), value(0, 0)}; !bytes.Equal(got, want) {
		t.Errorf("the first row is %v, want the first column from below, %v", got, want)
	}
}

func TestLevels(t *testing.T) {
	for _, bad := range []string{"", "4095", "0:", "5:5", "9:3", "0:inf", "nan:1", "0:5:7", "0:5:max_missing=0.2", "a:b"} {
		if l, err := ParseLevels(bad); !errors.Is(err, inspection.ErrInvalid) {
			t.Errorf("levels %q are %v, error %v; want ErrInvalid", bad, l, err)
		}
	}
	l, err := ParseLevels("64:1023")
	if err != nil {
		t.Fatal(err)
	}
	table, err := l.table("")
	if err != nil {
		t.Fatal(err)
	}
	for v, want := range map[int]byte{0: 0, 64: 0, 543: 127, 544: 128, 1023: 255, 65535: 255} {
		if table[v] != want {
			t.Errorf("%d becomes %d, want %d", v, table[v], want)
		}
	}
}

func FuzzRead(f *testing.F) {
	for name := range rampLevels {
		f.Add(tiffFile(f, name))
	}
	f.Add([]byte("P5 1 1 255\n\x01"))
	f.Add([]byte("P3 1 1 255 1 2 3"))
	f.Add([]byte("II*\x00\x08\x00\x00\x00\x01\x00\x12\x01\x03\x00\x01\x00\x00\x00\x06\x00\x00\x00\x00\x00\x00\x00"))
	f.Add(
		[]byte(
			"BM\x00\x00\x00\x00\x00\x00\x00\x00\x36\x00\x00\x00\x28\x00\x00\x00\x01\x00\x00\x00\x01\x00\x00\x00\x01\x00\x18\x00" + strings.Repeat(
				"\x00",
				28,
			),
		),
	)
	f.Add([]byte("\xFF\xD8\xFF\xC0\x00\x0B\x08\x00\x01\x00\x01\x01"))
	f.Add([]byte("\x89PNG\r\n\x1a\n\x00\x00\x00\x0DIHDR"))
	f.Fuzz(func(t *testing.T, data []byte) {
		im, err := Read(data, Options{Levels: Levels{White: 4095}, MaxBytes: 1 << 16})
		Incomplete(data)
		if err == nil && im.Format == inspection.FormatRaw {
			if err := im.Validate(); err != nil {
				t.Errorf("a raw image that no node takes: %v", err)
			}
		}
	})
}
