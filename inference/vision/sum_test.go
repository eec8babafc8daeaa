package vision

import (
	"image"
	"testing"
)

func TestSumAddsEachPixelOnce(t *testing.T) {
	for _, r := range []Raster{{Channels: 1}, {Channels: 3}, {Channels: 3, RGB: true}} {
		r.W, r.H = 21, 4
		for i := range r.W * r.H * r.Channels {
			r.Pix = append(r.Pix, uint8(255-i*i%97))
		}
		for i := range r.W * r.W {
			area := image.Rect(i%r.W, 1, i/r.W+1, r.H)
			var want Colour
			for p := range area.Dx() * area.Dy() {
				for k, v := range (Pyramid{r}).Colour(0, area.Min.X+p%area.Dx(), 1+p/area.Dx()) {
					want[k] += v
				}
			}
			if red, green, blue := r.Sum(area); want != (Colour{red, green, blue}) {
				t.Fatalf("%d channels in %v: got %d, %d and %d, want %v", r.Channels, area, red, green, blue, want)
			}
		}
	}
}
