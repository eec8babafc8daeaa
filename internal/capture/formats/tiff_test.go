package formats

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

// tiffFile returns a file that testdata/tiffs.py has written.
func tiffFile(t testing.TB, name string) []byte {
	t.Helper()
	data, err := os.ReadFile("testdata/" + name + ".tif")
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func withLevels(t *testing.T, text string) Options {
	t.Helper()
	levels, err := ParseLevels(text)
	if err != nil && text != "" {
		t.Fatal(err)
	}
	return Options{Levels: levels}
}

// rampLevels gives the value of Options.Levels for each test TIFF. With these values, all files decode to the same
// 8-bit gradient.
var rampLevels = map[string]string{
	"float":       "-12.5:51:max_missing=1%",
	"float-tiles": "-50:204:missing=-99.9",
	"double":      "-50:204",
	"signed":      "-50:204:missing=-32768",
	"nodata":      "-50:204",
	"unsigned":    "1:255:missing=65535",
	"packed":      "0:3825",
	"planar":      "",
	"rgb32":       "0:255",

	"padded":         "",
	"padded-planes":  "",
	"preview-first":  "",
	"preview-behind": "",
	"preview-above":  "",
}

func TestHeightMapsAndPlanesAreRead(t *testing.T) {
	for name, levels := range rampLevels {
		data := tiffFile(t, name)
		o := withLevels(t, levels)
		im, err := Read(data, o)
		if err != nil || im.Width != 19 || im.Height != 17 {
			t.Errorf("%s: got %d x %d px, %v", name, im.Width, im.Height, err)
			continue
		}
		channels := im.PixelFormat.BytesPerPixel()
		for i, got := range im.Data.Bytes() {
			if want := i/channels/3 + i%channels; int(got) != want {
				t.Errorf("%s: sample %d is %d, want %d", name, i, got, want)
				break
			}
		}
		// A truncated file must give ErrDamaged, and never io.EOF. A caller would take io.EOF to mean that the folder
		// has no more images.
		for n := 4; n < len(data); n++ {
			if _, err := Read(data[:n], o); !errors.Is(err, ErrDamaged) || errors.Is(err, io.EOF) {
				t.Errorf("%s, cut to %d bytes: got %v, want only ErrDamaged", name, n, err)
				break
			}
		}
	}
}

func TestARefusedTIFFGetsItsTrueCause(t *testing.T) {
	for _, c := range []struct{ name, levels, want string }{
		{"float", "", "(32 bits, floating point) and no levels"},
		{"float", "0:5:max_missing=0.9%", "0.929 % of the heights are missing"},
		{"unsigned", "0:5:missing=65535:max_missing=0%", "heights are missing"},
		{"half", "0:5", "16 bits, floating point"},
		{"xyz", "0:5", "3 channels"},
		{"zstd", "0:5", "compression 50000"},
		{"big", "0:5", "BigTIFF"},
		{"preview-only", "", "only a preview"},
		{"preview-and-two-pages", "", "2 pages"},
	} {
		_, err := Read(tiffFile(t, c.name), withLevels(t, c.levels))
		if !errors.Is(err, inspection.ErrImage) || errors.Is(err, ErrDamaged) ||
			!strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
	}
}

func TestLevelsThatAnImageHardlyUsesGiveOneWarning(t *testing.T) {
	pgm := append([]byte("P5 5 3 4095\n"), gray12Bit().Pix...)
	for i, c := range []struct {
		data   []byte
		levels string
		want   int
	}{
		{pgm, "0:65535", 1},
		{pgm, "0:4095", 0},
		{pgm, "0:100", 1}, // This range makes the whole image white.
		{encode(t, gray12Bit(), asPNG), "0:65535", 1},
		{tiffFile(t, "float"), "-500:500", 1},
		{tiffFile(t, "planar"), "0:65535", 0},
	} {
		got := 0
		o := withLevels(t, c.levels)
		o.Warn = WarnOnce(func(string, ...any) { got++ })
		for range 2 {
			if _, err := Read(c.data, o); err != nil || got != c.want {
				t.Errorf("case %d: got %d warnings, %v; want %d", i, got, err, c.want)
			}
		}
	}
}

func TestWarningsTellClippingFromLowContrast(t *testing.T) {
	var got string
	o := withLevels(t, "100:4095")
	o.Warn = WarnOnce(func(message string, _ ...any) { got = message })
	for value, want := range map[string]string{"30000": "entirely white", "50": "entirely black", "900": "an eighth"} {
		if _, err := Read([]byte("P2 1 1 65535 "+value), o); err != nil || !strings.Contains(got, want) {
			t.Errorf("a sample of %s: got %q, %v; want %q", value, got, err, want)
		}
	}
}
