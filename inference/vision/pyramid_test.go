package vision

import (
	"math"
	"math/rand/v2"
	"testing"
)

func TestHalvingAgreesWithThePlainMean(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	for _, src := range []Raster{{W: 23, H: 5, Channels: 1}, {W: 23, H: 5, Channels: 3}, {W: 8, H: 4, Channels: 3, RGB: true}} {
		for i := range src.W * src.H * src.Channels {
			// Make the first two rows white, and the rest random.
			src.Pix = append(src.Pix, uint8(r.IntN(256)|255*(1-min(i/(2*src.W*src.Channels), 1))))
		}
		var half Raster
		half.halve(&src)
		for i, got := range half.Pix {
			if want := src.At(float64(i%half.W*2+1), float64(i/half.W*2+1)); math.Abs(float64(got)-want) > 0.5 {
				t.Fatalf("%d channels, pixel %d: got %d, want %.2f", src.Channels, i, got, want)
			}
		}
	}
}
