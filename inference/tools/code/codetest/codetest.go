// Package codetest draws barcodes and 2D codes for tests. Its encoder is independent of the library that Assay uses to
// read codes.
package codetest

import (
	"fmt"
	"image"
	"image/color"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/boombuler/barcode"
	"github.com/boombuler/barcode/code128"
	"github.com/boombuler/barcode/code39"
	"github.com/boombuler/barcode/datamatrix"
	"github.com/boombuler/barcode/ean"
	"github.com/boombuler/barcode/qr"
	"github.com/boombuler/barcode/twooffive"

	"github.com/assay-vision/assay/inspection"
)

const (
	light, dark = 200, 50
	noise       = 4 // standard deviation, in grey levels
	// barHeight is the height of a linear barcode, as a multiple of the narrowest bar's width. It is deliberately
	// low.
	barHeight = 14
	dotRadius = 0.36
)

// Mark describes a barcode or 2D code for Draw to render.
type Mark struct {
	Format string // Format is named as in a recipe. The default is "datamatrix".
	// Text is the code's content. To get a GS1 Data Matrix or GS1-128 code, start Text with the byte 0x1D. Every 0x1D
	// is then encoded as the control character FNC1.
	Text     string
	X, Y     float64 // position of the centre, in pixels
	ModulePx float64
	Degrees  float64 // clockwise
	Mirrored bool
	Dotted   bool
	// CheckCharacter appends the check character to a Code 39.
	CheckCharacter bool
}

// Draw returns an image with the given codes drawn dark on a light, noisy background.
func Draw(t testing.TB, width, height int, marks ...Mark) *image.Gray {
	t.Helper()
	im := image.NewGray(image.Rect(0, 0, width, height))
	random := rand.New(rand.NewPCG(1, 2))
	for i := range im.Pix {
		im.Pix[i] = byte(light + noise*random.NormFloat64())
	}
	for _, m := range marks {
		symbol, err := m.encode()
		if err != nil {
			t.Fatalf("encode %q: %v", m.Text, err)
		}
		m.draw(im, symbol)
	}
	return im
}

// Invert turns im into its negative in place, so that codes become light on dark. It returns im.
func Invert(im *image.Gray) *image.Gray {
	for i, v := range im.Pix {
		im.Pix[i] = ^v
	}
	return im
}

// Raw wraps im in the raw Mono8 format that a monochrome camera sends.
func Raw(im *image.Gray) inspection.Image {
	return inspection.Image{
		Format:      inspection.FormatRaw,
		PixelFormat: inspection.Mono8,
		Width:       im.Rect.Dx(),
		Height:      im.Rect.Dy(),
		Stride:      im.Stride,
		Data:        inspection.NewBuffer(nil, im.Pix),
	}
}

// encode draws the barcode at its smallest size, with one pixel per module (square or narrow bar).
func (m Mark) encode() (image.Image, error) {
	withFNC1 := func(fnc1 string) string {
		if !strings.HasPrefix(m.Text, "\x1d") {
			return m.Text
		}
		return strings.ReplaceAll(m.Text, "\x1d", fnc1)
	}
	switch m.Format {
	case "", "datamatrix":
		return datamatrix.Encode(withFNC1(string([]byte{datamatrix.FNC1})))
	case "qr":
		return qr.Encode(m.Text, qr.M, qr.Auto)
	case "code128":
		return withHeight(code128.Encode(withFNC1(string(code128.FNC1))))
	case "code39":
		return withHeight(code39.Encode(m.Text, m.CheckCharacter, false))
	case "itf":
		return withHeight(twooffive.Encode(m.Text, true))
	case "ean13", "ean8":
		return withHeight(ean.Encode(m.Text))
	case "upca":
		return withHeight(ean.Encode("0" + m.Text))
	}
	return nil, fmt.Errorf("no encoder for %s", m.Format)
}

func withHeight(bars barcode.Barcode, err error) (image.Image, error) {
	if err != nil {
		return nil, err
	}
	return barcode.Scale(bars, bars.Bounds().Dx(), barHeight)
}

// draw renders a symbol into im, with 2 x 2 supersampling.
func (m Mark) draw(im *image.Gray, symbol image.Image) {
	w, h := float64(symbol.Bounds().Dx()), float64(symbol.Bounds().Dy())
	sin, cos := math.Sincos(m.Degrees * math.Pi / 180)
	isDark := func(x, y float64) bool {
		u := w/2 + ((x-m.X)*cos+(y-m.Y)*sin)/m.ModulePx
		v := h/2 + ((y-m.Y)*cos-(x-m.X)*sin)/m.ModulePx
		if m.Mirrored {
			u = w - u
		}
		if u < 0 || v < 0 || u >= w || v >= h {
			return false
		}
		if m.Dotted && math.Hypot(u-math.Floor(u)-0.5, v-math.Floor(v)-0.5) > dotRadius {
			return false
		}
		return color.GrayModel.Convert(symbol.At(int(u), int(v))) == color.Gray{}
	}
	reach := int(math.Hypot(w, h)*m.ModulePx/2) + 1
	area := image.Rect(-reach, -reach, reach, reach).Add(image.Pt(int(m.X), int(m.Y))).Intersect(im.Rect)
	for y := area.Min.Y; y < area.Max.Y; y++ {
		for x := area.Min.X; x < area.Max.X; x++ {
			for _, d := range [...][2]float64{{0.25, 0.25}, {0.75, 0.25}, {0.25, 0.75}, {0.75, 0.75}} {
				if isDark(float64(x)+d[0], float64(y)+d[1]) {
					im.Pix[im.PixOffset(x, y)] -= (light - dark) / 4
				}
			}
		}
	}
}
