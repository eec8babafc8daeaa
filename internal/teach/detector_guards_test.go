package teach

import (
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"testing"

	counttool "github.com/assay-vision/assay/inference/tools/count"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// block is a grey rectangle on a belt, and the box that a detector gives it. That box is empty for a foreign object.
type block struct {
	area, box image.Rectangle
	grey      uint8
}

func squareAt(x, y, side int, grey uint8) block {
	area := image.Rect(x, y, x+side, y+side)
	return block{area: area, box: area, grey: grey}
}

// beltOf returns what a detector sees in an image of 400 x 200 px, through an input of half that size. The belt has the
// grey level 100, and `light` scales all grey levels.
func beltOf(light float64, blocks ...block) inspection.Observation {
	input := image.NewGray(image.Rect(0, 0, 200, 100))
	o := inspection.Observation{Completed: true, Facts: &inspection.ImageFacts{Width: 400, Height: 200}}
	for _, b := range append([]block{{area: image.Rect(0, 0, 400, 200), grey: 100}}, blocks...) {
		paint := image.NewUniform(color.Gray{Y: uint8(light * float64(b.grey))})
		draw.Draw(
			input,
			image.Rectangle{Min: b.area.Min.Div(2), Max: b.area.Max.Div(2)},
			paint,
			image.Point{},
			draw.Src,
		)
		if !b.box.Empty() {
			o.Candidates = append(
				o.Candidates,
				inspection.Candidate{Class: "tile", Score: 1, Box: inspection.BoxOf(b.box)},
			)
		}
	}
	o.Output = counttool.NewScene(
		inspection.Pixels{Size: inspection.Size{Width: 200, Height: 100}, Bytes: input.Pix, Channels: 1},
		inspection.Placement{ScaleX: 0.5, ScaleY: 0.5, Width: 400, Height: 200},
		inspection.Pose{}, inspection.Box{X2: 400, Y2: 200}.Polygon())
	return o
}

// taughtCount returns a count of any number of tiles, with the guards that the images give.
func taughtCount(t *testing.T, images ...inspection.Observation) *inspection.Recipe {
	t.Helper()
	r, err := recipe.Parse(
		"",
		[]byte("{name: a, budget: 1s, model: d, detector: count, classes: {tile: {expect: {min: 1}}}}"),
		nil,
	)
	if err != nil {
		t.Fatal(err)
	}
	var all []sighting
	for i, seen := range images {
		all = append(all, sighting{image: i, seen: seen})
	}
	r = r.WithDetectorRules("", fitGuards(r, "", all, nil, false))
	for i, seen := range images {
		if got := r.Judge(seen); got.Verdict != inspection.Pass {
			t.Errorf("the guards stop their own image %d: %s", i, got.Detail)
		}
	}
	return r
}

func TestTaughtCountDoubtsWhatItsImagesDoNotShow(t *testing.T) {
	good := squareAt(40, 40, 60, 190)
	r := taughtCount(t, beltOf(1, good), beltOf(1, squareAt(200, 90, 64, 185)), beltOf(1, squareAt(300, 20, 58, 195)))
	for name, c := range map[string]struct {
		seen inspection.Observation
		want string
	}{
		"a good part":            {beltOf(1, good, squareAt(220, 60, 62, 188)), "PASS"},
		"less light":             {beltOf(0.7, good), "PASS"},
		"a part that is cut":     {beltOf(1, good, block{image.Rect(380, 60, 400, 120), image.Rect(380, 60, 400, 120), 190}), "PASS"},
		"the end of a part":      {beltOf(1, good, block{area: image.Rect(390, 60, 400, 120), grey: 190}), "PASS"},
		"dust":                   {beltOf(1, good, block{area: image.Rect(200, 60, 204, 64), grey: 20}), "PASS"},
		"a screw":                {beltOf(1, good, block{area: image.Rect(110, 50, 118, 90), grey: 20}), "REVIEW unknown_object"},
		"a screw at the border":  {beltOf(1, good, block{area: image.Rect(360, 50, 400, 58), grey: 20}), "REVIEW unknown_object"},
		"a sheet":                {beltOf(1, good, block{area: image.Rect(250, 0, 400, 200), grey: 250}), "REVIEW"},
		"a larger part":          {beltOf(1, squareAt(200, 60, 90, 190)), "REVIEW above_limit"},
		"a burnt part":           {beltOf(1, squareAt(200, 60, 60, 40)), "REVIEW below_limit object_grey_level"},
		"half a part":            {beltOf(1, block{image.Rect(214, 60, 244, 120), image.Rect(200, 60, 258, 120), 190}), "REVIEW below_limit object_silhouette"},
		"half a part, by a side": {beltOf(1, block{image.Rect(14, 60, 44, 120), image.Rect(0, 60, 58, 120), 190}), "REVIEW below_limit object_silhouette"},
	} {
		ruling := r.Judge(c.seen)
		got := fmt.Sprint(ruling.Verdict, " ", ruling.Defects[0].Class, " ", ruling.Defects[0].ValueName())
		if len(got) < len(c.want) || got[:len(c.want)] != c.want {
			t.Errorf("%s: got %s (%s), want %s", name, got, ruling.Detail, c.want)
		}
	}
}

func TestTeachingLeavesOffTheGuardsThatItsImagesFail(t *testing.T) {
	onRollers := func(side int) inspection.Observation {
		var blocks []block
		for x := 10; x < 400; x += 60 {
			blocks = append(blocks, block{area: image.Rect(x, 0, x+14, 200), grey: 10})
		}
		return beltOf(1, append(blocks, squareAt(100, 40, side, 200))...)
	}
	rules := taughtCount(t, onRollers(60), onRollers(62), onRollers(58)).Objects
	limits := rules.RangesOf("tile").Limits
	if _, has := limits[inspection.MeasureSilhouette]; has || rules.Background.ForeignContrast != 0 ||
		limits[inspection.MeasureLength].Max == 0 {
		t.Errorf("got %+v and %v on rollers, want a range of lengths, but no guard that needs a plain belt",
			rules.Background, limits)
	}
	rules = taughtCount(t, beltOf(1, squareAt(40, 40, 40, 190)), beltOf(1, squareAt(40, 40, 60, 190)),
		beltOf(1, squareAt(40, 40, 100, 190))).Objects
	limits = rules.RangesOf("tile").Limits
	if len(limits) != 1 || limits[inspection.MeasureGreyLevel].Max == 0 || rules.Background.ForeignContrast == 0 {
		t.Errorf("got %+v and %v for parts of any size, want all guards but the sizes", rules.Background, limits)
	}
}
