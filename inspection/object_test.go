package inspection_test

import (
	"fmt"
	"image"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

const (
	surfaceCheck = "{model: m, classes: {dent: {review_at: 0.5, reject_at: 0.8}}}"
	sortingCheck = "{model: m, sort: [{name: nut, number: 1, pass: true}, {name: bolt, number: 2}]}"
)

func parseObjects(check, each string) (*inspection.Recipe, error) {
	return recipe.Parse("", fmt.Appendf(nil, `name: belt
budget: 1s
image: {size: [400, 200]}
report_at: 0.2
plc_values: [{region: part, value: failed_objects}, {region: part, value: objects_cap}]
tools:
  find: {model: d, classes: {cap: {ignore: true}, plug: {ignore: true}, oil: {reject_at: 0.5}}}
  check: %s
regions:
  - {name: belt, tool: find, box: [0, 20, 400, 180]}
  - {name: part, tool: check, each: {%s}}
`, check, each), nil)
}

// capAt returns a detection of a cap, which is 40 px high.
func capAt(x, y, width, score float64) inspection.Candidate {
	return inspection.Candidate{
		Class: "cap",
		Score: score,
		Box:   inspection.Box{X1: x, Y1: y, X2: x + width, Y2: y + 40},
	}
}

// belt is a frame for the recipe of parseObjects.
type belt struct {
	mean, contrast float64
	finder         inspection.Observation
	check          func(inspection.Object) inspection.Observation
}

func beltWith(found ...inspection.Candidate) belt {
	return belt{
		mean:     100,
		contrast: 30,
		finder:   inspection.Observation{Completed: true, Candidates: found},
		check:    func(inspection.Object) inspection.Observation { return inspection.Observation{Completed: true} },
	}
}

func (b belt) judge(t *testing.T, check, each string) inspection.Judgement {
	t.Helper()
	r, err := parseObjects(check, "of: belt, max: 3, classes: [cap], "+each)
	if err != nil {
		t.Fatal(err)
	}
	o := inspection.Observation{
		Completed: true,
		Facts:     &inspection.ImageFacts{Width: 400, Height: 200, Mean: b.mean, Contrast: b.contrast},
		Regions:   map[string]inspection.Observation{"belt": b.finder},
	}
	part := inspection.Observation{Completed: b.finder.Completed, Objects: r.ObjectsOf(r.Regions[1], o)}
	for _, object := range part.Objects {
		part.OfObjects = append(part.OfObjects, b.check(object))
	}
	o.Regions["part"] = part
	ruling := r.Judge(o)
	return inspection.Judgement{
		Verdict: ruling.Verdict,
		Source:  ruling.Source,
		Detail:  ruling.Detail,
		Cause:   ruling.Cause,
		Defects: ruling.Defects,
		Regions: ruling.Regions,
	}
}

func TestTheWorstObjectDecides(t *testing.T) {
	b := beltWith(capAt(300, 100, 40, 0.9), capAt(50, 30, 40, 0.2), capAt(150, 60, 40, 0.7), capAt(220, 60, 40, 0.19))
	b.check = func(o inspection.Object) inspection.Observation {
		dent := inspection.Candidate{Class: "dent", Score: map[float64]float64{50: 0.3, 150: 0.9, 300: 0.6}[o.Box.X1]}
		dent.Box = inspection.Box{X1: o.Box.X1, Y1: o.Box.Y1, X2: o.Box.X1 + 5, Y2: o.Box.Y1 + 5}
		return inspection.Observation{Completed: true, Candidates: []inspection.Candidate{dent}}
	}
	j := b.judge(t, surfaceCheck, "")
	var objects, defects []string
	for _, o := range j.Regions[1].Objects {
		objects = append(objects, fmt.Sprint(o.Number, o.Box.X1, o.Verdict, " ", o.Class, " ", o.Score, o.FinderScore))
	}
	for _, d := range j.Defects {
		defects = append(defects, fmt.Sprint(d.Region, d.Object, d.Verdict))
	}
	for got, want := range map[string]string{
		fmt.Sprint(j.Verdict, j.Regions[0].Verdict, j.Regions[1].Verdict): "FAIL PASS FAIL",

		fmt.Sprint(objects):             "[1 50 PASS cap 0.3 0.2 2 150 FAIL dent 0.9 0.7 3 300 REVIEW dent 0.6 0.9]",
		fmt.Sprint(defects):             "[part2 FAIL part3 REVIEW part1 PASS]",
		fmt.Sprint(j.Regions[1].Values): "[objects 3 (at least 1) failed_objects 2 objects_cap 3 objects_dent 2]",
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	dismissed := []inspection.Disposition{{Kind: inspection.FalseCall, DefectID: 1}}
	if got := inspection.Effective([]inspection.Judgement{j}, nil, dismissed).Verdict; got != inspection.Review {
		t.Errorf("got %v after one object was cleared, want the REVIEW of the other", got)
	}
}

func TestObjectsAreCountedByClass(t *testing.T) {
	b := beltWith(capAt(50, 30, 40, 1), capAt(150, 30, 40, 1), capAt(250, 30, 40, 1))
	b.check = func(o inspection.Object) inspection.Observation {
		answer := inspection.SortAnswer{Number: 1, Clear: o.Box.X1 != 150}
		return inspection.Observation{Completed: true, Sorted: answer}
	}
	j := b.judge(t, sortingCheck, "")
	const want = "[objects 3 (at least 1) failed_objects 1 objects_bolt 0 objects_cap 3 objects_nut 2 objects_unsure 1]"
	if got := fmt.Sprint(j.Regions[1].Values); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if called := j.Called(); len(called) != 1 || called[0].Object != 2 || called[0].Box != j.Regions[1].Objects[1].Box {
		t.Errorf("got %+v, want one defect with the box of the unsure object", called)
	}
}

func TestWhatWasNotCheckedNeverPasses(t *testing.T) {
	const alongBelt = "ignore_border: [left, right], max_length_px: 50"
	good, second, third := capAt(100, 60, 40, 1), capAt(150, 60, 40, 1), capAt(200, 60, 40, 1)
	// One pixel of this detector's input is three pixels of the frame.
	coarse := func(found ...inspection.Candidate) belt {
		b := beltWith(found...)
		b.finder.InputPixel = inspection.Point{X: 3, Y: 3}
		return b
	}
	with := func(b belt, change func(*belt)) belt {
		change(&b)
		return b
	}
	blank := func(mean float64) func(*belt) {
		return func(b *belt) { b.mean, b.contrast = mean, 2 }
	}
	oil := inspection.Candidate{Class: "oil", Score: 0.6, Box: good.Box}
	for name, c := range map[string]struct {
		belt       belt
		each, want string
	}{
		"good":                 {beltWith(good), "", "PASS"},
		"none":                 {beltWith(), "", "FAIL"},
		"none, as allowed":     {beltWith(), "min: 0", "PASS"},
		"black":                {with(beltWith(), blank(4)), "min: 0", "UNDETERMINED BLANK_IMAGE"},
		"white":                {with(beltWith(), blank(254)), "min: 0", "UNDETERMINED BLANK_IMAGE"},
		"small and dark field": {with(beltWith(good), blank(4)), "", "PASS"},
		"too many":             {beltWith(good, second, third, capAt(250, 60, 40, 1)), "", "UNDETERMINED TOO_MANY_OBJECTS"},
		"not handed on":        {beltWith(good, oil), "", "FAIL"},
		"at the image's edge":  {beltWith(good, capAt(0, 60, 30, 1)), "", "REVIEW"},
		"at the region's edge": {beltWith(good, capAt(200, 20, 40, 1)), "", "REVIEW"},
		"entering":             {beltWith(good, second, third, capAt(370, 60, 30, 1)), alongBelt, "PASS"},
		"entering, too long":   {beltWith(good, capAt(340, 60, 60, 1)), alongBelt, "REVIEW"},
		"at the belt's edge":   {beltWith(good, capAt(200, 140, 40, 1)), alongBelt, "REVIEW"},
		"in a corner":          {beltWith(good, capAt(0, 140, 30, 1)), alongBelt, "REVIEW"},
		"only ignored ones":    {beltWith(capAt(0, 60, 30, 1)), alongBelt, "FAIL"},
		"near the border":      {coarse(capAt(11, 60, 30, 1)), "", "REVIEW"},
		"clear of the border":  {coarse(capAt(13, 60, 30, 1)), "", "PASS"},
		"near the belt's edge": {coarse(good, capAt(0, 130, 30, 1)), alongBelt, "REVIEW"},
		// The object counts, or the image would fail for having none.
		"near an ignored side": {coarse(capAt(11, 60, 30, 1)), alongBelt, "PASS"},
		"finder unfinished": {
			with(beltWith(), func(b *belt) { b.finder.Completed = false }), "min: 0", "UNDETERMINED MODEL_OUTPUT",
		},
		"finder's list is full": {
			with(beltWith(good), func(b *belt) { b.finder.TruncationScore = 0.3 }), "", "UNDETERMINED MODEL_OUTPUT",
		},
		"check unfinished": {
			with(beltWith(good), func(b *belt) {
				b.check = func(inspection.Object) (none inspection.Observation) { return none }
			}), "", "UNDETERMINED MODEL_OUTPUT",
		},
	} {
		j := c.belt.judge(t, surfaceCheck, c.each)
		if got := strings.TrimSpace(fmt.Sprint(j.Verdict, " ", j.Cause.Code)); got != c.want {
			t.Errorf("%s: got %s (%s), want %s", name, got, j.Detail, c.want)
		}
	}
}

func TestABlankImageIsNotEjectedUnnoticed(t *testing.T) {
	b := beltWith(inspection.Candidate{Class: "oil", Score: 0.6, Box: capAt(100, 60, 40, 1).Box})
	ejecting := &inspection.Recipe{EjectOnly: true}
	for mean, want := range map[float64]bool{100: true, 4: false} {
		b.mean, b.contrast = mean, 2
		j := b.judge(t, surfaceCheck, "min: 0")
		if got := ejecting.SkipsReview(&j); j.Verdict != inspection.Fail || got != want {
			t.Errorf("mean %g: got %s and SkipsReview = %t, want FAIL and %t", mean, j.Verdict, got, want)
		}
	}
}

func TestCropOfAnObject(t *testing.T) {
	box := inspection.Box{X1: 2, Y1: 50, X2: 42, Y2: 70}
	outlined := inspection.Object{Box: box, Outline: box.Polygon(), Angle: 90}
	for name, c := range map[string]struct {
		rule   inspection.ObjectRule
		object inspection.Object
		want   image.Rectangle
	}{
		"a plain box is clipped":   {inspection.ObjectRule{MarginPx: 5}, inspection.Object{Box: box}, image.Rect(0, 45, 47, 75)},
		"an outline stays centred": {inspection.ObjectRule{MarginPx: 5}, outlined, image.Rect(-3, 45, 47, 75)},
		"least size":               {inspection.ObjectRule{Size: inspection.Size{Width: 60, Height: 60}}, outlined, image.Rect(-8, 30, 52, 90)},
		"proportions":              {inspection.ObjectRule{Size: inspection.Size{Width: 10, Height: 20}}, outlined, image.Rect(2, 20, 42, 100)},
		"upright":                  {inspection.ObjectRule{MarginPx: 0.5, Upright: true}, outlined, image.Rect(-11, -21, 11, 21)},
	} {
		if got, _ := c.rule.CropOf(c.object, inspection.Size{Width: 400, Height: 200}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestADetectorsMaskGivesTheOutline(t *testing.T) {
	r, err := parseObjects(surfaceCheck, "of: belt, max: 3, classes: [cap]")
	if err != nil {
		t.Fatal(err)
	}
	k := capAt(100, 60, 3, 1)
	k.Mask = inspection.EncodeMask(
		400,
		200,
		100,
		60,
		3,
		3,
		[]bool{true, false, false, false, true, false, true, true, true},
	)
	o := inspection.Observation{Facts: &inspection.ImageFacts{Width: 400, Height: 200}}
	o.Regions = map[string]inspection.Observation{"belt": beltWith(k).finder}
	const want = "[{100.5 60} {101.5 61} {102.5 62} {102.5 63} {101.5 63} {100.5 63}]"
	if got := fmt.Sprint(r.ObjectsOf(r.Regions[1], o)[0].Outline); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestEachIsRefusedWhereItCannotWork(t *testing.T) {
	const valid = "of: belt, max: 3, classes: [cap]"
	for want, c := range map[string][2]string{
		"there is no region":        {surfaceCheck, "of: part, max: 3"},
		"largest number of objects": {surfaceCheck, "of: belt, classes: [cap]"},
		`hands on class "oil"`:      {surfaceCheck, "of: belt, max: 3"},
		"from 0 to max":             {surfaceCheck, valid + ", min: 4"},
		"so no object would pass":   {surfaceCheck, valid + ", ranges: [{area_px: [9, 5]}]"},
		"sorts into no classes":     {surfaceCheck, valid + ", ranges: [{number: 1}]"},
		"describe the same objects": {sortingCheck, valid + ", ranges: [{number: 1}, {number: 1}]"},
		"longest good object":       {surfaceCheck, valid + ", ignore_border: [left]"},
		"is not a side":             {surfaceCheck, valid + ", ignore_border: [up]"},
		"cannot check objects":      {"{brightness: {min: 1}}", valid},
		"wherever its objects are":  {surfaceCheck, valid + "}, repeat: {rows: 2, overlap_px: 0"},
		"found within objects":      {surfaceCheck, valid + "}}\n  - {name: deeper, tool: check, each: {of: part, max: 1"},
	} {
		if _, err := parseObjects(c[0], c[1]); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
