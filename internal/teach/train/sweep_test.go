package train

import (
	"fmt"
	"image"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

// This test trains a model to check that a screw is present, and then shows it defects of increasing size. The recipe
// is the console's preset for presence checks.
func TestSweepsOfPresenceByATaughtModel(t *testing.T) {
	if testing.Short() {
		t.Skip("teaches a model")
	}
	const presence = `{name: a, budget: 1h, image: {size: [64, 64]}, regions: [{name: r, tool: t, box: [0, 0, 64, 64]}],
  tools: {t: {model: a, classes: {item: {expect: 1, present_at: 0.5}, "*": {ignore: true}}}}}`
	const seat, diameter = 160, 40
	random := rand.New(rand.NewPCG(1, 2))
	// screw draws the head of a slotted screw, with a piece of s.Size pixels broken off.
	screw := func(s tooltest.Step, shift float64) inspection.Pixels {
		return tooltest.Render(64, 64, func(x, y float64) float64 {
			x += shift
			grey := 60.0
			switch {
			case math.Hypot(x-32, y-32) > diameter/2:
				grey = 190 + s.Ground(x, y)
			case x < 32-diameter/2+s.Size:
				grey = s.Shade
			case math.Abs(y-32) < 3:
				grey = 20
			}
			return grey + 2*random.NormFloat64()
		})
	}
	asImage := func(p inspection.Pixels) *image.Gray {
		return &image.Gray{Pix: p.Bytes, Stride: p.Width, Rect: image.Rect(0, 0, p.Width, p.Height)}
	}
	var good []GoodImage
	for _, ground := range tooltest.Grounds() {
		for _, shift := range []float64{-1.2, -0.4, 0.4, 1.2} {
			good = append(good, asPNG(t, fmt.Sprint(len(good)), asImage(screw(tooltest.Step{Ground: ground}, shift))))
		}
	}
	inspect := inspector(t, presence, must(trainSmall(t.Context(), Request{Good: readable(good)})).Files())
	subject := tooltest.Subject{
		Judge: func(_ testing.TB, p inspection.Pixels) tooltest.Ruling {
			j := inspect(asRaw(asImage(p)))
			return tooltest.Ruling{Ruling: inspection.Ruling{Verdict: j.Verdict, Detail: j.Detail, Regions: j.Regions}}
		},
		Empty: func(ground tooltest.Ground) inspection.Pixels {
			return screw(tooltest.Step{Size: diameter, Shade: seat, Ground: ground}, 0)
		},
	}
	tooltest.RunSweeps(t, subject, tooltest.Sweep{
		Fault:  "broken head",
		Sizes:  []float64{4, 15, 28, diameter},
		Beyond: 15,
		Shades: []float64{110, seat, 250},
		Draw:   func(s tooltest.Step) inspection.Pixels { return screw(s, 0) },
	})
}
