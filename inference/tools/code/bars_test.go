package code

import (
	"bytes"
	"image"
	"image/color"
	"math"
	"slices"
	"testing"

	"github.com/boombuler/barcode/ean"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/internal/testutil/testenv"
)

// flawlessEAN returns an image of 700 x 300 px without noise, whose bars reach from row 40 to row 260.
func flawlessEAN(t *testing.T, text string, left, modulePx float64) *image.Gray {
	t.Helper()
	bars, err := ean.Encode(text)
	if err != nil {
		t.Fatal(err)
	}
	im := newGray(700, 300)
	im.Pix = bytes.Repeat([]byte{221}, len(im.Pix))
	for tenth := range 7000 {
		module := int(math.Floor((float64(tenth)/10 - left) / modulePx))
		if 0 <= module && module < 95 && color.GrayModel.Convert(bars.At(module, 0)) == (color.Gray{}) {
			row(im, 40)[tenth/10] -= 19
		}
	}
	for y := 41; y < 260; y++ {
		copy(row(im, y), row(im, 40))
	}
	return vision.GaussianBlur(im, 0.6)
}

func TestAShrunkMisreadingIsNoSecondCode(t *testing.T) {
	testenv.Need(t, Load())
	l, _ := load()
	misread := 0
	for text, at := range map[string]struct{ left, modulePx float64 }{
		"4087145743555": {70, 3.9},
		"4011554834009": {71, 3.5},
		"4087895450918": {71, 3.7},
		"4052569565922": {70, 3.8},
		"4035187036012": {71, 3.6},
	} {
		im := flawlessEAN(t, text, at.left, at.modulePx)
		upright := newGray(300, 700)
		for i, v := range im.Pix {
			row(upright, i%700)[i/700] = v
		}
		for _, im := range []*image.Gray{im, inverted(im), upright} {
			if raw, _ := l.decode(im, l.options[EAN13]); len(raw) > 1 {
				misread++
			}
			if got := texts(t, im, Spec{Format: EAN13}); !slices.Equal(got, []string{text}) {
				t.Errorf("got %q, want only %s", got, text)
			}
		}
	}
	if misread == 0 {
		t.Error("the library misreads none of the images, so they test nothing")
	}
}

func TestASecondCodeCountsEvenIfOnlyAShrunkCopyShowsIt(t *testing.T) {
	testenv.Need(t, Load())
	l, _ := load()
	want := []string{"4006381333931", "4087145743555"}
	second := row(flawlessEAN(t, want[0], 66, 6), 150)
	for place, isSecond := range map[string]func(y int) bool{
		"below the first code": func(y int) bool { return y >= 200 },
		"on both sides of it":  func(y int) bool { return y < 120 || y >= 180 },
	} {
		im := flawlessEAN(t, want[1], 70, 3.9)
		for y := 40; y < 260; y++ {
			for x, v := range second {
				if isSecond(y) { // Add a halftone screen, which only shrinking removes.
					row(im, y)[x] = v/2 + byte((x+y)%2*120)
				}
			}
		}
		if raw, _ := l.decode(im, l.fullSizeBars[EAN13]); len(raw) != 1 {
			t.Fatalf("%s: got %d codes at full size, want 1", place, len(raw))
		}
		if got := texts(t, im, Spec{Format: EAN13}); !slices.Contains(got, want[0]) || !slices.Contains(got, want[1]) {
			t.Errorf("%s: got %q, want %q", place, got, want)
		}
	}
}
