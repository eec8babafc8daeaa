//go:build gocv_specific_modules

package imaging

import (
	"bytes"
	"image"
	"image/png"
	"testing"
)

func TestGreyPNGRoundTrip(t *testing.T) {
	for _, size := range []image.Point{{1, 1}, {1, 9}, {256, 1}, {67, 43}} {
		want := image.NewGray(image.Rectangle{Max: size})
		for i := range want.Pix {
			want.Pix[i] = uint8(i * i / 7) //nolint:gosec // wraps as a pixel does
		}
		file, err := GreyPNG(want)
		if err != nil {
			t.Fatal(err)
		}
		got, err := png.Decode(bytes.NewReader(file))
		if err != nil {
			t.Fatalf("%v: %v", size, err)
		}
		if grey, ok := got.(*image.Gray); !ok || grey.Rect != want.Rect || !bytes.Equal(grey.Pix, want.Pix) {
			t.Errorf("%v: another image came back", size)
		}
	}
}
