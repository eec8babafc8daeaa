package vision

import (
	"image"
	"math"
	"math/cmplx"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func drawnFrame(grey func(x, y float64) float64) Pyramid {
	r := Raster{W: 160, H: 120, Channels: 1}
	for i := range r.W * r.H {
		r.Pix = append(r.Pix, uint8(grey(float64(i%r.W-80), float64(i/r.W-60))+0.5))
	}
	return Pyramid{r}
}

func TestFlatteningUndoesVignettingAndASlope(t *testing.T) {
	scene := func(x, y float64) float64 {
		if math.Hypot(x-40, y-20) < 30 {
			return 90
		}
		return 200
	}
	lit := drawnFrame(func(x, y float64) float64 { return scene(x, y) * (1 - 0.4*(x*x+y*y)/1e4 - x/800) })
	want := drawnFrame(scene)[0]
	for _, fromBorder := range []bool{false, true} {
		b := FitBackground(lit, 0, nil, fromBorder)
		for i, got := range b.Flatten(0, 200).Pix {
			one := b.FlatColourAt(0, inspection.Point{X: float64(i % 160), Y: float64(i / 160)}, Colour{200, 200, 200})
			if b.Flat || max(math.Abs(float64(got)-want.Grey(i)), math.Abs(float64(one[1])-want.Grey(i))) > 4 {
				t.Fatalf("pixel %d: got %d and %v, want %d; flat: %t", i, got, one, want.Pix[i], b.Flat)
			}
		}
	}
}

func TestAPartThatFillsTheImageGivesAFlatBackground(t *testing.T) {
	board := drawnFrame(func(x, y float64) float64 { return 128 + x/4 + 50*math.Sin(x/7) + 50*math.Cos(y/5) })
	for _, fromBorder := range []bool{false, true} {
		b := FitBackground(board, 0, nil, fromBorder)
		if !b.Flat || b.At(inspection.Point{}) != b.At(inspection.Point{X: 150, Y: 60}) {
			t.Errorf("got %v with a noise of %d, want one colour", b.channels[0], b.Noise)
		}
	}
}

func TestARailIsFoundAtAnyAngleWithoutTheObjectThatTouchesIt(t *testing.T) {
	bounds := image.Rect(0, 0, 160, 120)
	for degrees := 0.0; degrees < 360; degrees += 3 {
		// In the rail's own coordinates, the rail runs along the real axis.
		turn := cmplx.Rect(1, degrees*math.Pi/180)
		own := func(p complex128) complex128 { return (p-(80+60i))/turn - 15i }
		for end, isRail := range map[float64]bool{1000: true, 45: false} {
			on := func(p complex128) bool {
				return math.Abs(imag(own(p))) < 3 && real(own(p)) < end || cmplx.Abs(own(p)+20i) < 20
			}
			rest := BitmapOf(160, 120, func(i int) bool { return on(centreOf(image.Pt(i%160, i/160))) })
			for _, p := range Rails(bounds, 120, rest.Has) {
				rest.Set[p.Y*160+p.X] = false
			}
			left := rest.Region().Area()
			if (left < 1260) != isRail || left < 1130 || OnRail(bounds, 80+60i+15i*turn, 2, on) != isRail {
				t.Errorf(
					"%v degrees, rail %t: %v px are left, of which the object has about 1215",
					degrees,
					isRail,
					left,
				)
			}
		}
	}
}
