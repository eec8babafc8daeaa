package train

import (
	"fmt"
	"image"
	"image/color"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/teach/firstrecipe"
)

// modelOfScenes returns a Model with ten good and two bad training images of 128 x 128 pixels, drawn by `grey`. One bad
// image has its suspected defect in the centre, and the other in a corner.
func modelOfScenes(grey func(n int, x, y float64) float64) *Model {
	m := &Model{Frames: []inspection.Size{{Width: 128, Height: 128}}}
	for n := range 10 {
		im := image.NewNRGBA(image.Rect(0, 0, 128, 128))
		for y := range 128 {
			for x := range 128 {
				im.Set(x, y, color.Gray{Y: uint8(grey(n, float64(x), float64(y)))})
			}
		}
		m.Images = append(m.Images, ScoredImage{Resized: im})
	}
	m.Defects = []LearnedDefect{
		{Name: "middle", Resized: m.Images[0].Resized, peak: inspection.Box{X1: 0.4, Y1: 0.4, X2: 0.5, Y2: 0.5}},
		{Name: "corner", Resized: m.Images[0].Resized, peak: inspection.Box{X2: 0.2, Y2: 0.2}},
	}
	return m
}

func TestBackground(t *testing.T) {
	discsOn := func(ground func(n int, x float64) float64) Background {
		return modelOfScenes(func(n int, x, y float64) float64 {
			if math.Hypot(x-55-2*float64(n), y-64) < 35 {
				return 250
			}
			return ground(n, x)
		}).Background()
	}
	steady := discsOn(func(int, float64) float64 { return 80 })
	if !slices.Equal(steady.Guesses, []string{"corner"}) || steady.Outline != nil {
		t.Errorf("a steady background: got %v, want the guess in the corner, and no outline", steady)
	}
	b := discsOn(func(n int, _ float64) float64 { return 40 + 8*float64(n) }).Outline.Bounds()
	if b.X1 > 20 || b.X2 < 108 || b.H() < 70 || b.H() > 85 {
		t.Errorf("a varying background: got an outline within %v, want it closely around all discs", b)
	}
	ribbed := discsOn(func(n int, x float64) float64 { return 40 + 8*float64(n) + 20*math.Sin(x/2) })
	if ribbed.Guesses != nil || ribbed.Outline != nil {
		t.Errorf("a highlight on a ribbed surface: got %v, want no background", ribbed)
	}
}

func TestAnOutlineHidesTheBackgroundAndNothingInside(t *testing.T) {
	size := inspection.Size{Width: 300, Height: 200}
	random := rand.New(rand.NewPCG(1, 2))
	for range 40 {
		var outline []inspection.Point
		// Pick points on a coarse grid, to provoke edge cases: corners on the image's border, and sides parallel to it.
		for range 8 {
			outline = append(
				outline,
				inspection.Point{X: float64(50 * random.IntN(7)), Y: float64(50 * random.IntN(5))},
			)
		}
		hull := inspection.ConvexHull(outline)
		var regions []inspection.Region
		for i, piece := range Outside(outline, size) {
			regions = append(regions, inspection.Region{Name: fmt.Sprint("r", i), Polygon: piece})
		}
		req := firstrecipe.Request{Name: "part", Card: firstrecipe.Surface, Excluded: regions}
		req.Sizes = []inspection.Size{size}
		first, err := firstrecipe.Propose(t.Context(), req)
		if err != nil {
			t.Fatal(err)
		}
		r, err := recipe.Parse("r", []byte(first.YAML), nil)
		if err != nil {
			t.Fatalf("outline %v: %v", hull, err)
		}
		boxes := BlindBoxes(r, size)
		for range 200 {
			p := inspection.Point{X: 300 * random.Float64(), Y: 200 * random.Float64()}
			around := inspection.Box{X1: p.X - 10, Y1: p.Y - 10, X2: p.X + 10, Y2: p.Y + 10}
			isFar := len(hull.Clip(around.Polygon())) == 0
			isInside := inspection.Area{Polygon: hull}.Contains(p)
			isHidden := slices.ContainsFunc(
				boxes,
				func(b inspection.Box) bool { return inspection.BoxArea(b).Contains(p) },
			)
			if isHidden && isInside || isFar && !isHidden {
				t.Fatalf("outline %v: %v is hidden: %t", hull, p, isHidden)
			}
		}
	}
}
