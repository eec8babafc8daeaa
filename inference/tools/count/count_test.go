package count

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

// shape is an object's signed distance function, which is positive outside.
type shape func(x, y float64) float64

func disc(cx, cy, radius float64) shape {
	return func(x, y float64) float64 { return math.Hypot(x-cx, y-cy) - radius }
}

func halfDisc(cx, cy float64) shape {
	return func(x, y float64) float64 { return max(disc(cx, cy, 20)(x, y), x-cx) }
}

func washer(cx, cy float64) shape {
	return func(x, y float64) float64 { return math.Abs(disc(cx, cy, 15)(x, y)) - 5 }
}

func tray(shapes ...shape) tooltest.Frame {
	noise := rand.New(rand.NewPCG(1, 2))
	return tooltest.Frame{Pixels: tooltest.Render(200, 120, func(x, y float64) float64 {
		distance := math.Inf(1)
		for _, s := range shapes {
			distance = min(distance, s(x, y))
		}
		return tooltest.Backlit(distance) + 4*noise.NormFloat64()
	})}
}

const whole = "box: [4, 6, 200, 120]"

func TestRoundObjects(t *testing.T) {
	a := disc(40, 40, 20)
	b := disc(80, 40, 20)
	c := disc(60, 74.6, 20)
	glossy := func(x, y float64) float64 {
		return max(disc(150, 50, 20)(x, y), -disc(146, 50, 4.5)(x, y), -disc(154, 50, 4.5)(x, y))
	}
	for name, test := range map[string]struct {
		shapes  []shape
		verdict inspection.Verdict
		detail  string
	}{
		"three touch":              {[]shape{a, b, c}, inspection.Pass, ""},
		"shadows narrow their gap": {[]shape{disc(40, 40, 22.1), disc(80, 40, 22.1), disc(60, 74.6, 22.1)}, inspection.Pass, ""},
		"a ragged highlight":       {[]shape{a, b, glossy}, inspection.Pass, ""},
		"a strip of background":    {[]shape{a, b, disc(100, 1100, 1005)}, inspection.Fail, "count 2 "},
		"dust":                     {[]shape{a, b, c, disc(150, 50, 4)}, inspection.Pass, ""},
		"one is missing":           {[]shape{a, b}, inspection.Fail, "count 2 "},
		"empty":                    {nil, inspection.Fail, "count 0 "},
		"one is small":             {[]shape{a, b, disc(150, 50, 17)}, inspection.Fail, "smallest_area"},
		"a half in its place":      {[]shape{a, b, halfDisc(160, 50)}, inspection.Fail, "count 2 "},
		"a half beside them":       {[]shape{a, b, c, halfDisc(160, 50)}, inspection.Fail, "contains no round object"},
		"a half touches":           {[]shape{a, b, c, halfDisc(119, 40)}, inspection.Fail, "largest_area"},
		"one lies on another":      {[]shape{a, b, c, disc(96, 40, 20)}, inspection.Fail, "largest_area"},
	} {
		t.Run(name, func(t *testing.T) {
			got := tray(test.shapes...).Judge(t, whole, "count: {object: dark, diameter_px: 40, min: 3, max: 3}")
			got.Want(t, test.verdict, test.detail)
		})
	}
}

func TestHolesAreFilledOnlyOnRequest(t *testing.T) {
	const three = "count: {object: dark, grey: [10, 60], min: 3, max: 3, "
	touching := tray(washer(40, 40), washer(80, 40), washer(60, 74.6))
	apart := tray(washer(40, 40), washer(90, 40), washer(140, 40))
	for size, f := range map[string]tooltest.Frame{"diameter_px: 40": touching, "min_area_px: 1100": apart} {
		open := f.Judge(t, whole, three+size+"}")
		open.Want(t, inspection.Fail, "smallest_area")
		open.WantNear(t, "smallest_area", math.Pi*300, 25)
		filled := f.Judge(t, whole, three+size+", fill_holes: true}")
		filled.Want(t, inspection.Pass, "")
		filled.WantNear(t, "smallest_area", math.Pi*400, 25)
		filled.WantNear(t, "smallest_net_area", math.Pi*300, 25)
	}
	rim := tray(func(x, y float64) float64 { return math.Abs(disc(60, 60, 19)(x, y)) - 2 })
	got := rim.Judge(t, whole, "count: {object: dark, min: 1, diameter_px: 40, min_area_px: 400}")
	got.Want(t, inspection.Fail, "is hollow")
	got.WantNear(t, "count", 0, 0)
}

func TestSmallestAreaIsPlacedAtItsObjectInTheFrame(t *testing.T) {
	f := tray(disc(40, 40, 20), disc(150, 50, 17))
	f.Pose.X = 10
	got := f.Judge(t, whole, "count: {object: dark, diameter_px: 40, min: 2}").Regions[0].Values[1].Place
	if want := (inspection.Box{X1: 143, Y1: 33, X2: 177, Y2: 67}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOtherShapesMustLieApart(t *testing.T) {
	const two = "count: {object: dark, min_area_px: 500, min: 2, max: 2}"
	apart := tray(halfDisc(40, 40), halfDisc(160, 90))
	apart.Judge(t, whole, two).Want(t, inspection.Pass, "")
	apart.Judge(t, whole, two).WantNear(t, "largest_area", math.Pi*200, 15)
	apart.Judge(t, "polygon: [[0, 0], [200, 0], [0, 120]]", two).Want(t, inspection.Fail, "count 1 ")
	touching := tray(halfDisc(40, 40), halfDisc(58, 40), halfDisc(160, 90))
	touching.Judge(t, whole, two).Want(t, inspection.Fail, "largest_area")
}

func TestFullRegionIsNotEmpty(t *testing.T) {
	const none = "count: {object: bright, min_area_px: 100, max: 0, threshold: 120}"
	tray(disc(0, 0, 999)).Judge(t, whole, none).Want(t, inspection.Pass, "")
	tray().Judge(t, whole, none).Want(t, inspection.Fail, "count 1 ")
}

func TestSettingsThatCouldPassAWrongCountAreRefused(t *testing.T) {
	for settings, want := range map[string]string{
		"min: 1, diameter_px: 20, grey: [60, 20]":  "no range",
		"min: 1, diameter_px: 20, grey: [20, 255]": "every background",
		"min: 1":                  "smallest area",
		"max: 3, diameter_px: 20": "full region",
		"min: 1, min_area_px: 50, max_area_px: 100": "would pass as one",
		"min: 1, diameter_px: 20, max_area_px: 100": "no part would pass",
	} {
		tooltest.WantRefused(t, "count: {object: dark, "+settings+"}", want)
	}
}
