//go:build gocv_specific_modules

package locate

import (
	"math"
	"testing"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
)

func TestPartBoxContainsEveryLargePiece(t *testing.T) {
	piece := block(-30, -20, 30, 20, 220)
	dots := func(x, y float64) float64 { return block(0, 0, 3, 3, 220)(math.Mod(x, 8), math.Mod(y, 8)) }
	left := inspection.Pose{X: 60, Y: 70}
	on := func(belt drawing) scene {
		s := sceneOf(piece, left)
		s.belt = belt
		return s
	}
	one := inspection.Box{X1: 30, Y1: 50, X2: 90, Y2: 90}
	both := inspection.Box{X1: 30, Y1: 50, X2: 200, Y2: 160}
	for name, c := range map[string]struct {
		scene scene
		want  inspection.Box
	}{
		"one piece":     {sceneOf(piece, left), one},
		"two pieces":    {sceneOf(piece, left, inspection.Pose{X: 170, Y: 140}), both},
		"a crumb":       {on(block(200, 150, 208, 158, 220)), one},
		"uneven light":  {on(func(x, _ float64) float64 { return 120 - x/4 }), one},
		"an empty belt": {scene: sceneOf(piece)},
		"cut off":       {scene: sceneOf(piece, inspection.Pose{X: 10, Y: 70})},
		"three pixels":  {scene: scene{w: 3, h: 1}},
		"on a pattern":  {scene: on(dots)},
	} {
		got, found := PartBox(decoded(t, c.scene.image(t), imaging.RGB))
		off := max(math.Hypot(got.X1-c.want.X1, got.Y1-c.want.Y1), math.Hypot(got.X2-c.want.X2, got.Y2-c.want.Y2))
		if found != (c.want.W() > 0) || off > 3 {
			t.Errorf("%s: got %v and %v, want %v", name, got, found, c.want)
		}
	}
}
