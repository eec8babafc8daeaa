package vision

import (
	"image"
	"slices"
	"testing"
)

func TestGreyClosingRemovesOnlyWhatIsNarrowerThanItsSquare(t *testing.T) {
	draw := func(dark ...image.Rectangle) *Raster {
		r := &Raster{Pix: slices.Repeat([]byte{200}, 70*40), W: 70, H: 40, Channels: 1}
		for i := range r.Pix {
			if slices.ContainsFunc(dark, image.Pt(i%r.W, i/r.W).In) {
				r.Pix[i] = 30
			}
		}
		return r
	}
	square := image.Rect(5, 5, 18, 18)
	got := draw(square, image.Rect(20, 5, 32, 30), image.Rect(40, 5, 65, 17)).CloseGrey(6)
	if !slices.Equal(got.Pix, draw(square).Pix) {
		t.Error("want the square of 13 px to stay, and both bars of 12 px to vanish")
	}
}
