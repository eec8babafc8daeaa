package vision

import (
	"math"
	"math/rand/v2"
	"testing"
)

func TestProfileAgreesWithAtInEveryDirection(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	r := Raster{W: 23, H: 17, Channels: 1}
	for range r.W * r.H {
		r.Pix = append(r.Pix, byte(random.IntN(256)))
	}
	for _, step := range []complex128{1, -1, 1i, -1i, 2, 0.5i, 0.6 + 0.8i, 1 - 1i} {
		for range 500 {
			// The positions include the pixels' centres and borders, and places outside the image.
			from := complex(float64(random.IntN(4*r.W+8)-4)/4, float64(random.IntN(4*r.H+8)-4)/4)
			out := make([]float64, random.IntN(12))
			r.Profile(out, from, step, 0.5)
			for i, got := range out {
				p := from + complex(float64(i), 0)*step
				if want := 0.5 * r.At(real(p), imag(p)); math.Abs(got-want) > 1e-3 {
					t.Fatalf("from %v in steps of %v: sample %d is %v, want %v", from, step, i, got, want)
				}
			}
		}
	}
}
