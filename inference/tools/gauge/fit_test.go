package gauge

import (
	"math"
	"math/cmplx"
	"testing"
)

// Points in pairs on both sides of an arc have that arc as their least-squares circle. An algebraic fit misses it.
func TestCircleMinimisesGeometricDistances(t *testing.T) {
	var points []point
	for turn := 0.0; turn < 100; turn += 7 {
		points = append(points, 900+cmplx.Rect(48, turn*degree), 900+cmplx.Rect(52, turn*degree))
	}
	if got := refineCircle(fitCircle(points), points); !(math.Abs(got.radius-50) < 1e-9) {
		t.Errorf("got %+v, want a radius of 50", got)
	}
}
