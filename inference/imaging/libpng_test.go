//go:build gocv_specific_modules

package imaging

import (
	"bytes"
	"image"
	"image/color"
	"image/png"
	"math/rand/v2"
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

func TestColourPNGRoundTrip(t *testing.T) {
	for _, size := range []image.Point{{1, 1}, {1, 9}, {301, 200}, {300, 200}} {
		pixels := make([]byte, 3*size.X*size.Y)
		_, _ = rand.NewChaCha8([32]byte{}).Read(pixels)
		if size.X == 300 { // Long runs are compressed in another way than noise.
			clear(pixels[len(pixels)/8:])
		}
		var p Image
		p.borrow(pixels, size.X, size.Y, 3)
		var file bytes.Buffer
		if err := p.WritePNG(&file); err != nil {
			t.Fatal(err)
		}
		if size.X == 300 && file.Len() > len(pixels)/7 {
			t.Errorf("a file that is seven eighths black has %d of %d bytes", file.Len(), len(pixels))
		}
		got, err := png.Decode(&file)
		if err != nil || got.Bounds().Size() != size {
			t.Fatalf("%v: got another size, or %v", size, err)
		}
		for i := range size.X * size.Y {
			if want := (color.RGBA{pixels[3*i+2], pixels[3*i+1], pixels[3*i], 255}); got.At(
				i%size.X,
				i/size.X,
			) != want {
				t.Fatalf("%v: pixel %d is not %v", size, i, want)
			}
		}
	}
}
