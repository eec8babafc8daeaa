package inspection_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

const countOfCaps = `name: a
budget: 1s
image: {size: [400, 200], max_sharpness: 900}
model: d
detector: count
plc_values: [{region: image, value: objects_cap}]
classes:
  cap: {expect: {min: 2, max: 3}, doubtful_at: 0.33}
  "*": {ignore: true}
`

// judgeCaps judges an image with one cap for each score.
func judgeCaps(t *testing.T, text string, sharpness float64, scores ...float64) inspection.Judgement {
	t.Helper()
	r, err := recipe.Parse("", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	o := inspection.Observation{
		Completed: true,
		Facts:     &inspection.ImageFacts{Width: 400, Height: 200, Sharpness: sharpness},
	}
	for i, score := range scores {
		o.Candidates = append(o.Candidates, capAt(float64(40+60*i), 60, 40, score))
	}
	ruling := r.Judge(o)
	return inspection.Judgement{Verdict: ruling.Verdict, Defects: ruling.Defects, Regions: ruling.Regions}
}

func TestDoubtfulBoxesGiveReviewOnlyIfTheyWouldChangeTheVerdict(t *testing.T) {
	stored := strings.Replace(countOfCaps, ", doubtful_at: 0.33", "", 1)
	for _, c := range []struct {
		scores           []float64
		want, wantStored string
	}{
		{[]float64{0.9, 0.9}, "PASS []", "PASS []"},
		{[]float64{0.9, 0.9, 0.4}, "PASS []", "PASS []"},
		{[]float64{0.9, 0.9, 0.9, 0.4}, "REVIEW [surplus]", "PASS []"},
		{[]float64{0.9, 0.9, 0.9, 0.3}, "PASS []", "PASS []"},
		{[]float64{0.9, 0.4}, "REVIEW [missing]", "FAIL [missing]"},
		{[]float64{0.4}, "FAIL [missing]", "FAIL [missing]"},
		{[]float64{0.9, 0.4, 0.4, 0.4}, "REVIEW [missing]", "FAIL [missing]"},
		{[]float64{0.9, 0.9, 0.9, 0.9, 0.4}, "FAIL [surplus]", "FAIL [surplus]"},
	} {
		for text, want := range map[string]string{countOfCaps: c.want, stored: c.wantStored} {
			if got := outcome(judgeCaps(t, text, 100, c.scores...)); got != want {
				t.Errorf("%v, with doubtful_at: %v: got %s, want %s", c.scores, text == countOfCaps, got, want)
			}
		}
	}
}

func TestEachCountIsAValue(t *testing.T) {
	inRegion := `name: a
budget: 1s
image: {size: [400, 200]}
tools: {caps: {model: d, detector: count, classes: {cap: {expect: 2}}}}
regions: [{name: crate, tool: caps, box: [0, 0, 400, 200]}]
plc_values: [{region: crate, value: objects_cap}]
`
	if _, err := recipe.Parse("", []byte(inRegion), nil); err != nil {
		t.Error(err)
	}
	regions := judgeCaps(t, countOfCaps, 100, 0.9, 0.4).Regions
	if len(regions) != 1 || regions[0].Verdict != inspection.Review ||
		regions[0].Values[0].String() != "objects_cap 1 (2 to 3)" {
		t.Errorf("got %+v, want one cap in the whole image", regions)
	}
}

func TestNoiseIsRefused(t *testing.T) {
	if got := judgeCaps(t, countOfCaps, 901, 0.9, 0.9).Verdict; got != inspection.Undetermined {
		t.Errorf("got %v, want UNDETERMINED", got)
	}
}

func TestDetectorKeysAreChecked(t *testing.T) {
	for change, want := range map[[2]string]string{
		{"0.33", "0.6"}:                         "not between report_at",
		{"{ignore: true}", "{doubtful_at: 1}"}:  "nothing is counted",
		{"detector: count", "detector: finder"}: "only a region can hand objects on",
		{"objects_cap", "objects_plug"}:         "measures no number",
	} {
		_, err := recipe.Parse("", []byte(strings.Replace(countOfCaps, change[0], change[1], 1)), nil)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", change[1], err, want)
		}
	}
	text, err := recipe.AddCount([]byte(countOfCaps), "", "螺钉: M4", 7)
	if r, _ := recipe.Parse("", text, nil); err != nil || r.Classes["螺钉: M4"].Expect.Max != 7 {
		t.Errorf("got %s, %v; want a rule for seven screws", text, err)
	}
}

func TestPartLabelsAreBounded(t *testing.T) {
	one := inspection.PartBox{Box: inspection.Box{X2: 1, Y2: 1}, Class: "cap"}
	var manyClasses []inspection.PartBox
	for i := range inspection.MaxDetectorClasses + 1 {
		manyClasses = append(manyClasses, inspection.PartBox{Box: one.Box, Class: string(rune('a' + i))})
	}
	full := slices.Repeat([]inspection.PartBox{one}, inspection.MaxPartBoxes)
	if err := (&inspection.PartLabels{Boxes: full}).Validate(); err != nil {
		t.Error(err)
	}
	for name, boxes := range map[string][]inspection.PartBox{
		"too many boxes":   append(full, one),
		"too many classes": manyClasses,
		"no area":          {{Class: "cap"}},
		"no class":         {{Box: one.Box}},
	} {
		if (&inspection.PartLabels{Boxes: boxes}).Validate() == nil {
			t.Errorf("%s: got no error", name)
		}
	}
}
