package annotation

import (
	"bytes"
	"image"
	"image/color"
	"image/jpeg"
	"image/png"
	"io"
	"slices"
	"strings"
	"testing"
)

// This test reads the same defect mask in each encoding that labelling tools write. The mask is 16 x 8 pixels, and its
// left half is defective.
func TestReadMaskOfEveryForm(t *testing.T) {
	rect := image.Rect(0, 0, 16, 8)
	draw := func(to interface {
		image.Image
		Set(x, y int, c color.Color)
	}, of func(x, y int) color.Color,
	) image.Image {
		for y := range 8 {
			for x := range 16 {
				to.Set(x, y, of(x, y))
			}
		}
		return to
	}
	half := func(defect, background color.Color) func(x, y int) color.Color {
		return func(x, _ int) color.Color {
			if x < 8 {
				return defect
			}
			return background
		}
	}
	black := color.Gray{}
	voc := color.RGBA{128, 0, 0, 255}
	classes := func(x, y int) color.Color { return half(color.Gray{Y: uint8(1 + y%3)}, black)(x, y) }
	void := func(x, y int) color.Color {
		if y == 0 {
			return color.Gray{Y: 255}
		}
		return classes(x, y)
	}
	var want []bool
	for i := range 16 * 8 {
		want = append(want, i%16 < 8)
	}
	for _, c := range []struct {
		name  string
		mask  image.Image
		lossy bool
		want  string // the expected error, or "" for success
	}{
		{"black and white", draw(image.NewGray(rect), half(color.White, black)), false, ""},
		{"ones", draw(image.NewGray(rect), half(color.Gray{Y: 1}, black)), false, ""},
		{"class numbers", draw(image.NewGray(rect), classes), false, ""},
		{"class numbers in 16 bits", draw(image.NewGray16(rect), half(color.Gray16{Y: 2}, black)), false, ""},
		{
			"VOC's palette",
			draw(image.NewPaletted(rect, color.Palette{color.RGBA{A: 255}, voc}), half(voc, black)),
			false,
			"",
		},
		{"VOC's colours", draw(image.NewRGBA(rect), half(voc, black)), false, ""},
		{"white on nothing", draw(image.NewNRGBA(rect), half(color.White, color.Transparent)), false, ""},
		{"soft edges", draw(image.NewGray(rect), half(color.Gray{Y: 200}, color.Gray{Y: 90})), false, ""},
		{"JPEG", draw(image.NewGray(rect), half(color.White, black)), true, ""},
		{"class numbers and 255", draw(image.NewGray(rect), void), false, "class numbers beside 255"},
		{"VOC's colours as JPEG", draw(image.NewRGBA(rect), half(voc, black)), true, "JPEG without white"},
	} {
		var b bytes.Buffer
		encode := png.Encode
		if c.lossy {
			encode = func(w io.Writer, m image.Image) error { return jpeg.Encode(w, m, &jpeg.Options{Quality: 90}) }
		}
		if err := encode(&b, c.mask); err != nil {
			t.Fatal(err)
		}
		got, err := DecodeMask("mask", b.Bytes(), 16, 8)
		if c.want == "" && (err != nil || !slices.Equal(got, want)) {
			t.Errorf("%s: got %v, %v", c.name, got, err)
		}
		if c.want != "" &&
			(err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), "write a PNG")) {
			t.Errorf("%s: got error %v, want one that says %q", c.name, err, c.want)
		}
	}
}
