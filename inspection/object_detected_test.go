package inspection_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

func withClass(class string, k inspection.Candidate) inspection.Candidate {
	k.Class = class
	return k
}

// outcome returns a text such as "REVIEW [ambiguous_object]".
func outcome(j inspection.Judgement) string {
	var kinds []string
	for _, d := range j.Called() {
		kinds = append(kinds, strings.TrimSpace(d.Class+" "+d.ValueName()))
	}
	return fmt.Sprint(j.Verdict, " ", kinds)
}

func TestBoxesOfOneObjectCountOnce(t *testing.T) {
	first, second, duplicate := capAt(50, 60, 40, 0.9), capAt(150, 60, 40, 0.9), capAt(52, 60, 40, 0.6)
	expecting, err := recipe.Parse("", []byte(`{name: a, budget: 1s, image: {size: [400, 200]}, model: d,
		classes: {cap: {expect: 2}, plug: {ignore: true}, oil: {reject_at: 0.5}}}`), nil)
	if err != nil {
		t.Fatal(err)
	}
	type boxes = []inspection.Candidate
	for name, c := range map[string]struct {
		found boxes
		want  string
	}{
		"two objects":            {boxes{first, second, duplicate}, "PASS []"},
		"one object":             {boxes{first, duplicate}, "FAIL ["},
		"two that overlap":       {boxes{first, capAt(56, 60, 40, 0.9)}, "PASS []"},
		"two classes":            {boxes{first, second, withClass("plug", duplicate)}, "REVIEW [ambiguous_object]"},
		"a stronger other class": {boxes{duplicate, second, withClass("plug", first)}, "REVIEW [ambiguous_object]"},
		"a defect fills the box": {boxes{first, second, withClass("oil", duplicate)}, "FAIL [oil]"},
	} {
		ruling := expecting.Judge(inspection.Observation{
			Completed:  true,
			Facts:      &inspection.ImageFacts{Width: 400, Height: 200},
			Candidates: c.found,
		})
		for rule, j := range map[string]inspection.Judgement{
			"expect":   {Verdict: ruling.Verdict, Defects: ruling.Defects},
			"each.min": beltWith(c.found...).judge(t, surfaceCheck, "min: 2"),
		} {
			if got := outcome(j); !strings.HasPrefix(got, c.want) {
				t.Errorf("%s with %s: got %s, want %s", name, rule, got, c.want)
			}
		}
	}
}

func detected(t *testing.T, found ...inspection.Candidate) []inspection.Object {
	t.Helper()
	r, err := parseObjects(surfaceCheck, "of: belt, max: 30, classes: [cap], upright: true")
	if err != nil {
		t.Fatal(err)
	}
	return r.ObjectsOf(r.Regions[1], inspection.Observation{
		Facts:   &inspection.ImageFacts{Width: 400, Height: 200},
		Regions: map[string]inspection.Observation{"belt": beltWith(found...).finder},
	})
}

func TestARotatedBoxGivesOutlineAndAngle(t *testing.T) {
	for _, angle := range []float64{0, 45, -30, 80} {
		var rods []inspection.Candidate
		for _, x := range []float64{190, 197} { // At 45°, the upright boxes of these two rods overlap by more than 0.8.
			outline := inspection.Box{X1: x, Y1: 35, X2: x + 4, Y2: 165}.Rotated(angle * math.Pi / 180)
			rods = append(rods, inspection.Candidate{Class: "cap", Score: 1, Box: outline.Bounds(), Polygon: outline})
		}
		got := detected(t, rods...)
		if len(got) != 2 || math.Abs(got[0].Angle-angle) > 1e-6 {
			t.Fatalf("got %+v, want two rods at %g°", got, angle)
		}
		crop, _ := (&inspection.ObjectRule{Upright: true}).CropOf(got[0], inspection.Size{Width: 400, Height: 200})
		if crop.Dx() > 6 || crop.Dy() < 130 {
			t.Errorf("at %g°: got the crop %v, want one of about 4 x 130 px", angle, crop)
		}
	}
}

func TestObjectsAreNumberedRowByRow(t *testing.T) {
	for name, offset := range map[string]func(column float64) float64{
		"uneven":  func(column float64) float64 { return math.Mod(column, 2) },
		"rising":  func(column float64) float64 { return 32 - 8*column },
		"falling": func(column float64) float64 { return 8 * column },
	} {
		var want []inspection.Candidate
		for i := range 10 {
			column := float64(i % 5)
			want = append(want, capAt(20+70*column, 30+60*float64(i/5)+offset(column), 40, 0.5+float64(i)/20))
		}
		isSame := func(o inspection.Object, k inspection.Candidate) bool { return o.Box == k.Box }
		if got := detected(t, want...); !slices.EqualFunc(got, want, isSame) {
			t.Errorf("%s: got %v, want the order of %v", name, got, want)
		}
	}
}

func TestADividedRegionIsNoFinder(t *testing.T) {
	_, err := recipe.Parse("", []byte(`{name: a, budget: 1s, image: {size: [400, 200]},
		tools: {find: {model: d, classes: {"*": {ignore: true}}}, check: `+surfaceCheck+`},
		regions: [{name: belt, tool: find, box: [0, 0, 400, 200], repeat: {columns: 3, overlap_px: 20}},
		          {name: part, tool: check, each: {of: belt, max: 9}}]}`), nil)
	for _, want := range []string{"divided into 3 cells", "belt-r1c1 to belt-r1c3"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestAnObjectOutsideItsRangesGoesToReview(t *testing.T) {
	const (
		ranges   = "ranges: [{area_px: [1300, 1950], length_px: [47, 68]}]"
		ofNuts   = "ranges: [{number: 1, area_px: [1300, 1950]}, {number: 2, area_px: [1, 2]}]"
		ignoring = ", ignore_border: [left], max_length_px: 50"
	)
	for name, c := range map[string]struct {
		object            inspection.Candidate
		class             int
		check, each, want string
	}{
		"good":                {capAt(100, 60, 40, 1), 0, surfaceCheck, ranges, "PASS []"},
		"large":               {capAt(100, 60, 60, 1), 0, surfaceCheck, ranges, "REVIEW [above_limit object_area]"},
		"small":               {capAt(100, 60, 30, 1), 0, surfaceCheck, ranges, "REVIEW [below_limit object_area]"},
		"diagonal":            {capAt(100, 60, 40, 1), 0, surfaceCheck, "ranges: [{length_px: [56, 57]}]", "PASS []"},
		"a stored recipe":     {capAt(100, 60, 200, 1), 0, surfaceCheck, "", "PASS []"},
		"cut":                 {capAt(0, 60, 20, 1), 0, surfaceCheck, ranges, "REVIEW [object_at_border]"},
		"perhaps cut":         {capAt(3, 60, 20, 1), 0, surfaceCheck, ranges + ignoring, "PASS []"},
		"perhaps cut, large":  {capAt(3, 60, 60, 1), 0, surfaceCheck, ranges + ignoring, "REVIEW [above_limit object_area]"},
		"a large nut":         {capAt(100, 60, 60, 1), 1, sortingCheck, ofNuts, "REVIEW [above_limit object_area]"},
		"a class that fails":  {capAt(100, 60, 60, 1), 2, sortingCheck, ofNuts, "FAIL [bolt]"},
		"a box has no shade":  {capAt(100, 60, 40, 1), 0, surfaceCheck, "ranges: [{grey: [9, 10]}]", "PASS []"},
		"one for all classes": {capAt(100, 60, 60, 1), 1, sortingCheck, ranges, "REVIEW [above_limit object_area]"},
	} {
		b := beltWith(c.object)
		b.finder.InputPixel = inspection.Point{X: 1, Y: 1}
		b.check = func(inspection.Object) inspection.Observation {
			return inspection.Observation{Completed: true, Sorted: inspection.SortAnswer{Number: c.class, Clear: true}}
		}
		if got := outcome(b.judge(t, c.check, c.each)); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
