package inspection_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// drawnScene is a Scene in which every box has the grey level 100 unless `greys` says otherwise.
type drawnScene struct {
	greys map[inspection.Box]float64
	blobs []inspection.Object // blobs stand out wherever no box overlaps them.
}

func (drawnScene) Colour() [3]int { return [3]int{} }

func (s drawnScene) Subtract(inspection.Background) inspection.Foreground { return s }

func (s drawnScene) Measure(b inspection.Box) (greyLevel, silhouette float64, isCut bool) {
	isCut = b.X2 > 390 || b.Y1 < 10
	if grey, differs := s.greys[b]; differs {
		return grey, 1000, isCut
	}
	return 100, 1000, isCut
}

func (s drawnScene) Between(boxes []inspection.Box) []inspection.Object {
	return slices.DeleteFunc(slices.Clone(s.blobs), func(o inspection.Object) bool {
		return slices.ContainsFunc(boxes, func(b inspection.Box) bool { return b.Overlap(o.Box) > 0 })
	})
}

// judgeCount judges an image of 400 x 200 px twice, by a count of the whole image and by a count in a region, and
// returns the outcome. The keys are those of the detector.
func judgeCount(t *testing.T, keys string, scene inspection.Scene, boxes ...inspection.Candidate) string {
	t.Helper()
	const head = "{name: a, budget: 1s, image: {size: [400, 200]}, "
	seen := inspection.Observation{
		Completed: true, Candidates: boxes, Output: scene, InputPixel: inspection.Point{X: 2, Y: 2},
		Facts: &inspection.ImageFacts{Width: 400, Height: 200},
	}
	seen.Regions = map[string]inspection.Observation{"r": seen}
	var outcomes []string
	for _, form := range []string{
		head + "model: d, detector: count, %s}",
		head + "regions: [{name: r, tool: r, box: [0, 0, 400, 200]}], tools: {r: {model: d, detector: count, %s}}}",
	} {
		r, err := recipe.Parse("", fmt.Appendf(nil, form, keys), nil)
		if err != nil {
			t.Fatal(err)
		}
		ruling := r.Judge(seen)
		j := inspection.Judgement{Verdict: ruling.Verdict, Defects: ruling.Defects}
		if slices.ContainsFunc(j.Called(), r.IsScored) {
			t.Errorf("got %+v, want no defect that a threshold could remove", j.Called())
		}
		outcomes = append(outcomes, outcome(j))
	}
	return strings.Join(slices.Compact(outcomes), " or ")
}

// row returns whole objects of the given classes.
func row(classes string) (boxes []inspection.Candidate) {
	for i, class := range strings.Fields(classes) {
		boxes = append(boxes, withClass(class, capAt(float64(20+50*i), 60, 40, 0.9)))
	}
	return boxes
}

const guardedCaps = `classes: {cap: {expect: {min: 2, max: 3}, doubtful_at: 0.33}}, objects: {%s
	background: [9, 9, 9], foreign_contrast: 30, max_dust_px: 20, max_length_px: 50,
	ranges: [{class: cap, area_px: [1300, 2000], grey: [80, 120]}]}`

func TestCountDoubtsWhatItDoesNotKnow(t *testing.T) {
	blob := func(x, width, grey float64) drawnScene {
		return drawnScene{blobs: []inspection.Object{{Box: capAt(x, 60, width, 1).Box, GreyLevel: grey}}}
	}
	whole, small, large := capAt(200, 60, 40, 0.9), capAt(200, 60, 20, 0.9), capAt(200, 60, 60, 0.9)
	burnt := drawnScene{greys: map[inspection.Box]float64{whole.Box: 50}}
	for name, c := range map[string]struct {
		keys  string
		scene inspection.Scene
		third inspection.Candidate
		want  string
	}{
		"a good part":            {"", drawnScene{}, whole, "PASS []"},
		"a small part":           {"", drawnScene{}, small, "REVIEW [below_limit object_area]"},
		"a large part":           {"", drawnScene{}, large, "REVIEW [above_limit object_area]"},
		"a dark part":            {"", burnt, whole, "REVIEW [below_limit object_grey_level]"},
		"ranges switched off":    {"ignore_ranges: true,", burnt, small, "PASS []"},
		"a part that is cut":     {"", drawnScene{}, capAt(380, 60, 20, 0.9), "PASS []"},
		"only its box is cut":    {"", drawnScene{}, capAt(0, 60, 20, 0.9), "REVIEW [below_limit object_area]"},
		"a large part, cut":      {"", drawnScene{}, capAt(340, 60, 60, 0.9), "REVIEW [above_limit object_area]"},
		"a foreign object":       {"", blob(300, 20, 100), whole, "REVIEW [unknown_object]"},
		"foreign switched off":   {"ignore_foreign: true,", blob(300, 20, 100), whole, "PASS []"},
		"a doubtful good part":   {"", blob(200, 40, 100), capAt(200, 60, 40, 0.4), "PASS []"},
		"a doubtful odd part":    {"", blob(200, 20, 100), capAt(200, 60, 20, 0.4), "REVIEW [unknown_object]"},
		"the end of a part":      {"", blob(390, 10, 100), whole, "PASS []"},
		"a dark thing at a side": {"", blob(390, 10, 30), whole, "REVIEW [unknown_object]"},
		"a long thing at a side": {"", blob(300, 100, 100), whole, "REVIEW [unknown_object]"},
		"an ignored side":        {"ignore_border: [right],", blob(390, 10, 30), whole, "PASS []"},
		"unmeasured pixels":      {"", nil, whole, "UNDETERMINED []"},
	} {
		got := judgeCount(t, fmt.Sprintf(guardedCaps, c.keys), c.scene, append(row("cap cap"), c.third)...)
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestCountIgnoresWhatABorderCuts(t *testing.T) {
	keys := fmt.Sprintf(guardedCaps, "ignore_border: [right], total: 3,")
	for name, c := range map[string]struct {
		fourth inspection.Candidate
		want   string
	}{
		"cut":                       {capAt(380, 60, 20, 0.9), "PASS []"},
		"cut and doubtful":          {capAt(380, 60, 20, 0.4), "PASS []"},
		"small, just before a side": {capAt(375, 60, 20, 0.9), "PASS []"},
		"whole, just before a side": {capAt(355, 60, 40, 0.9), "FAIL [surplus surplus]"},
		"cut by another side":       {capAt(300, 0, 40, 0.9), "FAIL [surplus surplus]"},
		"longer than a good part":   {capAt(330, 60, 70, 0.9), "FAIL [surplus surplus above_limit object_area]"},
	} {
		if got := judgeCount(t, keys, drawnScene{}, append(row("cap cap cap"), c.fourth)...); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestOfferedCountsGiveReviewUntilTheyAreAccepted(t *testing.T) {
	const (
		offered = `objects: {offered_total: 3}, classes: {pin: {expect: 1},
			m4: {expect: 1, offered: {max: 3}}, m5: {expect: 1, offered: {max: 3}}}`
		accepted = `objects: {total: 3}, classes: {pin: {expect: 1}, "*": {ignore: true}}`
	)
	for classes, want := range map[string][2]string{
		"pin m4 m5":    {"PASS []", "PASS []"},
		"pin m4 m4":    {"REVIEW [missing surplus]", "PASS []"},
		"pin m4":       {"FAIL [missing]", "FAIL [missing]"},
		"pin m4 m4 m5": {"FAIL [surplus]", "FAIL [surplus]"},
		"m4 m4 m5":     {"FAIL [missing surplus]", "FAIL [missing]"},
	} {
		got := [2]string{judgeCount(t, offered, nil, row(classes)...), judgeCount(t, accepted, nil, row(classes)...)}
		if got != want {
			t.Errorf("%s: got %q, want %q", classes, got, want)
		}
	}
	doubtful := append(row("pin m4"), withClass("m5", capAt(300, 60, 40, 0.4)))
	if got := judgeCount(t, accepted, nil, doubtful...); got != "REVIEW [missing]" {
		t.Errorf("got %s, want REVIEW for a total that depends on a doubtful box", got)
	}
}

func TestGuardsAndOffersAreWrittenIntoAnyLayout(t *testing.T) {
	rules := inspection.DetectorRules{
		OfferedTotal: &inspection.Count{Min: 1, Max: 9},
		MaxLengthPx:  60,
		Background:   &inspection.Background{Colour: [3]int{1, 20, 200}, ForeignContrast: 30, MaxDustPx: 12},
		Ranges: []inspection.ObjectRanges{{
			Label:  "M4 [long",
			Limits: map[inspection.ObjectMeasure]inspection.Range{inspection.MeasureGreyLevel: {Min: 1, Max: 2}},
		}},
	}
	for tool, text := range map[string]string{
		"": countOfCaps,
		"caps": `{name: a, budget: 1s, image: {size: [9, 9]}, regions: [{name: r, tool: caps, box: [0, 0, 9, 9]}],
			tools: {caps: {model: d, detector: count, classes: {cap: {expect: 2}}}}}`,
	} {
		edited := []byte(text)
		check := func(changed []byte, err error) {
			if edited = changed; err != nil {
				t.Fatalf("%q: %v", tool, err)
			}
		}
		for _, offer := range []inspection.Count{{Min: 2, Max: 4}, *rules.OfferedTotal} {
			check(recipe.SetGuards(edited, tool, rules))
			check(recipe.OfferTotal(edited, tool, offer))
			check(recipe.OfferCount(edited, tool, "cap", offer))
		}
		r, err := recipe.Parse("", edited, nil)
		if got := r.Tool(
			tool,
		); err != nil || !reflect.DeepEqual(got.Objects, rules) ||
			got.Classes["cap"].Offered.Max != 9 {
			t.Errorf("got %s, %v; want the rules %+v", edited, err, rules)
		}
	}
}

func TestKeysOfObjectsAreChecked(t *testing.T) {
	for keys, want := range map[string]string{
		"{ignore_border: [left]}":                      "max_length_px",
		"{foreign_contrast: 30, max_dust_px: 9}":       "background",
		"{ranges: [{grey: [1, 2]}]}":                   "background",
		"{ranges: [{class: cap}, {class: cap}]}":       "the same objects",
		"{total: {min: 3, max: 2}}":                    "is above the upper limit",
		"{total: 3}\ndetector: defects":                "only a taught detector of parts",
		"{background: [1, 2, 3], foreign_contrast: 9}": "max_dust_px",
	} {
		text := countOfCaps + "objects: " + keys
		if strings.Contains(keys, "detector") {
			text = strings.Replace(text, "detector: count\n", "", 1)
		}
		if _, err := recipe.Parse("", []byte(text), nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", keys, err, want)
		}
	}
}
