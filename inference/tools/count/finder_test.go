package count

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	_ "github.com/assay-vision/assay/inference/tools/model"
	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

const (
	wholeGreen = "box: [0, 0, 400, 300]"
	firstFind  = "count: {find_only: true}"
)

var (
	green = rgb{50, 130, 95}
	cream = rgb{250, 215, 170}
)

// part is a shape with a colour.
type part struct {
	shape
	colour rgb
}

func ring(cx, cy float64) shape {
	return func(x, y float64) float64 { return math.Abs(disc(cx, cy, 28)(x, y)) - 12 }
}

// onGreen renders parts on a green belt that is darker on its left. Each part casts a soft shadow downwards.
func onGreen(light float64, parts ...part) tooltest.Frame {
	const width, height = 400, 300
	noise := rand.New(rand.NewPCG(1, 2))
	p := inspection.Pixels{Size: inspection.Size{Width: width, Height: height}, Channels: 3}
	for i := range width * height {
		x, y := float64(i%width)+0.5, float64(i/width)+0.5
		colour := green
		shade := 1.0
		for _, part := range parts {
			shade = min(shade, 0.75+0.25*math.Erf(part.shape(x, y-8)/14))
		}
		for _, part := range parts {
			if part.shape(x, y) < 0 {
				colour = part.colour
				shade = 1
			}
		}
		for _, v := range colour {
			v = v*light*shade*(0.9+0.2*x/width) + 3*noise.NormFloat64()
			p.Bytes = append(p.Bytes, uint8(min(max(v, 0), math.MaxUint8)))
		}
	}
	return tooltest.Frame{Pixels: p}
}

func goodRings(more ...part) []part {
	return append([]part{{ring(70, 70), cream}, {ring(200, 80), cream}}, more...)
}

func proposeFinder(t *testing.T, template tooltest.Frame, outline string) string {
	t.Helper()
	tool, err := template.Propose(t, outline, firstFind)
	if err != nil {
		t.Fatal(err)
	}
	t.Log(tool)
	return tool
}

func TestFinderHandsOnOrReportsWhatItSees(t *testing.T) {
	tool := proposeFinder(t, onGreen(1, goodRings()...), wholeGreen)
	third := ring(280, 200)
	half := func(x, y float64) float64 { return max(third(x, y), x-280) }
	for name, test := range map[string]struct {
		part    part
		objects float64
		defect  string
	}{
		"a third ring":                  {part{third, cream}, 3, ""},
		"half a ring":                   {part{half, cream}, 3, ""},
		"two rings touch":               {part{ring(278, 80), cream}, 2, ""},
		"a sliver enters the image":     {part{ring(432, 200), cream}, 3, ""},
		"dust":                          {part{disc(280, 200, 3), cream}, 2, ""},
		"a fragment":                    {part{disc(280, 200, 9), cream}, 2, tooSmall},
		"a scorched ring":               {part{third, rgb{170, 110, 70}}, 3, ""},
		"a ring as bright as the belt":  {part{third, rgb{100, 100, 95}}, 2, "a blob"},
		"a black ring":                  {part{third, rgb{35, 25, 20}}, 3, ""},
		"a black ring touches a good":   {part{ring(278, 80), rgb{35, 25, 20}}, 2, ""},
		"a black crumb":                 {part{disc(280, 200, 9), rgb{35, 25, 20}}, 2, tooSmall},
		"a black ring enters the image": {part{ring(400, 200), rgb{35, 25, 20}}, 3, ""},
	} {
		t.Run(name, func(t *testing.T) {
			got := onGreen(1, goodRings(test.part)...).Judge(t, wholeGreen, tool)
			got.WantNear(t, "count", test.objects, 0)
			if test.defect == "" {
				got.Want(t, inspection.Pass, "")
			} else {
				got.Want(t, inspection.Fail, test.defect)
			}
		})
	}
	for _, light := range []float64{0.8, 1.2} {
		got := onGreen(light, goodRings()...).Judge(t, wholeGreen, tool)
		got.Want(t, inspection.Pass, "")
		got.WantNear(t, "smallest_area", math.Pi*40*40, 100)
	}
}

func TestFinderTellsAnEmptyBeltFromAnUnusableImage(t *testing.T) {
	tool := proposeFinder(t, onGreen(1, goodRings()...), wholeGreen)
	empty := onGreen(0.9).Judge(t, wholeGreen, tool)
	empty.Want(t, inspection.Pass, "")
	empty.WantNear(t, "count", 0, 0)
	for _, light := range []float64{0, 0.4, 10} {
		onGreen(light).Judge(t, wholeGreen, tool).Want(t, inspection.Undetermined, "the background does not look")
	}
	for _, colour := range []rgb{cream, {}} {
		specks := func(x, y float64) float64 { return disc(5, 5, 2.5)(math.Mod(x, 10), math.Mod(y, 10)) }
		if got := onGreen(1, part{specks, colour}).Judge(t, wholeGreen, tool); got.Verdict == inspection.Pass {
			t.Errorf("1,200 specks of the colour %v pass", colour)
		}
	}
	if tool, err := onGreen(1).Propose(t, wholeGreen, firstFind); err == nil {
		t.Errorf("got %s for an empty belt, want a reason", tool)
	}
}

// A shiny nut is brighter than the belt on one side, and darker on the other.
func TestFinderFindsShinyPartsWhole(t *testing.T) {
	var parts []part
	for _, cx := range []float64{70, 200, 320} {
		lower := func(x, y float64) float64 { return max(ring(cx, 150)(x, y), 150-y) }
		parts = append(parts, part{ring(cx, 150), rgb{240, 240, 240}}, part{lower, rgb{10, 15, 15}})
	}
	f := onGreen(1, parts...)
	got := f.Judge(t, wholeGreen, proposeFinder(t, f, wholeGreen))
	got.Want(t, inspection.Pass, "")
	got.WantNear(t, "count", 3, 0)
	got.WantNear(t, "smallest_area", math.Pi*40*40, 400)
}

// parseWithObjects returns a recipe in which another check looks at each object that a count finds on a tray.
func parseWithObjects(t *testing.T, count string) *inspection.Recipe {
	t.Helper()
	const text = "{name: a, budget: 1s, image: {size: [200, 120]}, " +
		"tools: {t: {%s}, check: {model: m, classes: {'*': {reject_at: 0.5}}}}, " +
		"regions: [{name: r, tool: t, box: [4, 6, 200, 120]}, {name: part, tool: check, each: {of: r, max: 9}}]}"
	r, err := recipe.Parse("a.yaml", fmt.Appendf(nil, text, count), nil)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func objectsOn(t *testing.T, f tooltest.Frame, count string) []inspection.Object {
	t.Helper()
	r := parseWithObjects(t, count)
	output, err := r.Tools["t"].Checker.Run(f.Crop(r.Regions[0]))
	if err != nil {
		t.Fatal(err)
	}
	return r.ObjectsOf(r.Regions[1], inspection.Observation{
		Facts:   &inspection.ImageFacts{Width: f.Pixels.Width, Height: f.Pixels.Height},
		Regions: map[string]inspection.Observation{"r": {Completed: true, Output: output}},
	})
}

func TestAnObjectHasItsOutlineAndAngle(t *testing.T) {
	for _, angle := range []float64{0, 30, 120, -100} {
		sin, cos := math.Sincos(angle * math.Pi / 180)
		screw := func(x, y float64) float64 { // The head is at the bottom if the screw is upright.
			across, up := (x-80)*cos+(y-60)*sin, (x-80)*sin-(y-60)*cos
			return min(max(math.Abs(across)-5, math.Abs(up)-35), disc(0, -30, 12)(across, up))
		}
		got := objectsOn(t, tray(screw, disc(160, 90, 15), disc(205, 40, 15)), "count: {find_only: true, object: dark}")
		slices.SortFunc(got, func(a, b inspection.Object) int { return int(a.Box.X1 - b.Box.X1) })
		if len(got) != 3 {
			t.Fatalf("got %v, want three objects", got)
		}
		outline := inspection.Area{Polygon: got[0].Outline}
		tip := inspection.Point{X: 80 + 30*sin, Y: 60 - 30*cos}
		beside := inspection.Point{X: 80 + 12*cos, Y: 60 + 12*sin}
		if math.Abs(got[0].Angle-angle) > 1 || !outline.Contains(tip) || outline.Contains(beside) {
			t.Errorf("got %+v, want a screw at %v°", got[0], angle)
		}
		if got[1].Angle != 0 || got[1].AtBorder || !got[2].AtBorder {
			t.Errorf("got %+v, want a whole disc without an angle, and one at the border", got[1:])
		}
	}
}

func TestAnOrdinaryCountHandsOnObjectsThatTouch(t *testing.T) {
	f := tray(disc(40, 40, 20), disc(79, 42, 20), disc(150, 70, 20))
	var touches []bool
	for _, object := range objectsOn(t, f, "count: {object: dark, diameter_px: 40, min: 1}") {
		touches = append(touches, object.Touches)
		if math.Abs(object.Box.W()-40) > 2 {
			t.Errorf("got the box %v, want one of 40 px", object.Box)
		}
	}
	if want := []bool{true, true, false}; !slices.Equal(touches, want) {
		t.Errorf("got %v, want %v", touches, want)
	}
}

func TestAFinderNeedsAnotherCheck(t *testing.T) {
	if risks := tooltest.Recipe(t, firstFind).Risks(); len(risks) != 1 {
		t.Errorf("got the risks %v for a finder whose objects nothing checks, want one", risks)
	}
	if risks := parseWithObjects(t, firstFind).Risks(); len(risks) != 0 {
		t.Errorf("got the risks %v, want none", risks)
	}
	const twoLanes = "{name: a, budget: 1s, image: {size: [200, 120]}, " +
		"tools: {t: {%s}, check: {model: m, classes: {'*': {reject_at: 0.5}}}}, " +
		"regions: [{name: near, tool: t, box: [0, 0, 200, 60]}, {name: far, tool: t, box: [0, 60, 200, 120]}, " +
		"{name: part, tool: check, each: {of: near, max: 9}}]}"
	r, err := recipe.Parse("a.yaml", fmt.Appendf(nil, twoLanes, firstFind), nil)
	if err != nil {
		t.Fatal(err)
	}
	if risks := r.Risks(); len(risks) != 1 {
		t.Errorf("got the risks %v although nothing checks the objects of one lane, want one", risks)
	}
	tooltest.WantRefused(t, "count: {find_only: true, max_area_px: 900}", "another check")
	tooltest.WantRefused(t, "count: {find_only: true, min_area_px: 50, max_dust_px: 60}", "ignored as dust")
	tooltest.WantRefused(t, "count: {object: dark, min: 1, diameter_px: 40, min_contrast: 9}", "ordinary count")
}

// This test edits a proposal as the button "Accept any shape" does. The page's own test covers the button.
func TestAnyShapeStillNoticesTwoAsOne(t *testing.T) {
	proposed, err := tray(disc(40, 40, 20), disc(110, 60, 20)).
		Propose(t, whole, "count: {object: dark, min: 1, max: 1, diameter_px: 40}")
	var tool map[string]map[string]any
	if err != nil || json.Unmarshal([]byte("{"+proposed+"}"), &tool) != nil {
		t.Fatalf("got %s, %v", proposed, err)
	}
	delete(tool["count"], "diameter_px")
	tool["count"]["aspect_ratio"] = anyValue
	tool["count"]["circularity"] = anyValue
	text, _ := json.Marshal(tool)
	anyShape := strings.TrimSuffix(string(text[1:]), "}")
	bar := func(cx, cy float64) shape {
		return func(x, y float64) float64 { return max(math.Abs(x-cx)-35, math.Abs(y-cy)-9) }
	}
	apart := tray(disc(40, 40, 20), bar(130, 60))
	apart.Judge(t, whole, proposed).Want(t, inspection.Fail, "")
	apart.Judge(t, whole, anyShape).Want(t, inspection.Pass, "")
	tray(
		disc(40, 40, 20),
		bar(130, 60),
		bar(130, 77),
	).Judge(t, whole, anyShape).
		Want(t, inspection.Fail, "largest_area")
}
