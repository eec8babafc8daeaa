package vision

import (
	"image"
	"math/rand/v2"
	"slices"
	"testing"
)

// Bitmap is the reference here, because it is itself compared with OpenCV.
func TestRegionGivesTheSamePixelsAsBitmap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for round := range 300 {
		size := image.Pt(1+random.IntN(50), 1+random.IntN(40))
		draw := func() Bitmap {
			oneIn := 1 << random.IntN(9)
			specks := BitmapOf(size.X, size.Y, func(int) bool { return random.IntN(oneIn) == 0 })
			return specks.Dilate(float64(random.IntN(9)))
		}
		a, b := draw(), draw()
		same := func(name string, got Region, want Bitmap) {
			if !slices.Equal(got, want.Region()) {
				t.Fatalf("%s in round %d: got %v, want %v", name, round, got, want.Region())
			}
		}
		same("Union", Union(a.Region(), b.Region()), a.Union(b))
		same("Difference", a.Region().Difference(b.Region()), a.Difference(b))
		same("Intersection", a.Region().Intersection(b.Region()), a.Difference(b.Complement()))
		for _, radius := range []float64{0, 1, 2, 12 * random.Float64(), 70} {
			same("Erode", a.Region().Erode(radius, size), a.Erode(radius))
			same("Dilate", a.Region().Dilate(radius, size), a.Dilate(radius))
		}
		grey := image.NewGray(image.Rectangle{Max: size})
		Paint(grey.Pix, size.X, b.Region(), 200)
		same("Select", a.Region().Select(grey, func(v uint8) bool { return v < 200 }), a.Difference(b))
		if got, want := a.Region().Histogram(grey)[0], a.Difference(b).Region().Area(); got != want {
			t.Fatalf("Histogram in round %d: got %g black pixels, want %g", round, got, want)
		}
		outside := a.Complement()
		outside.Fill(Border(size.X, size.Y))
		if !slices.Equal(a.Region().Depths(size), outside.DistanceTransform()) {
			t.Fatalf("Depths differs in round %d", round)
		}
	}
}
