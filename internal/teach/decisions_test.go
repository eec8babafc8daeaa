package teach

import (
	"reflect"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/models"
)

func TestWhatADecisionTeaches(t *testing.T) {
	for _, tc := range []struct {
		kinds kinds
		want  string
		boxes []inspection.Box
	}{
		{nil, "", nil},
		{kinds{"false_call"}, "good a", nil},
		{kinds{"judged_good"}, "good a", nil},
		{kinds{"false_call", "withdrawn"}, "", nil},
		{kinds{"false_call", "inconclusive"}, "", nil},
		{kinds{"real", "withdrawn", "false_call"}, "good a", nil},
		{kinds{"real", "false_call"}, "", nil},
		{kinds{"escape", "judged_good"}, "", nil},
		{kinds{"false_call", "real"}, "bad a", []inspection.Box{calledBox}},
		{kinds{"judged_bad"}, "bad a", nil},
		{kinds{"false_call", "escape"}, "bad a", []inspection.Box{drawnBox}},
		{kinds{"real", "escape"}, "bad a", []inspection.Box{calledBox, drawnBox}},
		{kinds{"bulk judged_good"}, "", nil},
		{kinds{"bulk judged_bad"}, "", nil},
		{kinds{"inconclusive", "bulk judged_good"}, "", nil},
		{kinds{"false_call", "bulk judged_bad"}, "", nil},
	} {
		images, _ := newPlant(decided("a", "", tc.kinds...)).teach(t, wholeFrames, true)
		if got := describe(images); got != tc.want {
			t.Errorf("%v: got %q, want %q", tc.kinds, got, tc.want)
		} else if got != "" && (!reflect.DeepEqual(models.Boxes(images[0].Defects), tc.boxes) ||
			images[0].Added == images[0].Bad || images[0].Operators[0] != "anna") {
			t.Errorf("%v: got %+v, want the boxes %v and the operator", tc.kinds, images[0], tc.boxes)
		}
	}
}

func TestDoubtfulImagesAreNotLearnedAsGood(t *testing.T) {
	falseCall := decided("a", "1", "false_call")
	for name, tc := range map[string]struct {
		change     func(p *plant)
		want, note string
	}{
		"nothing is doubtful":    {func(*plant) {}, "good a", ""},
		"the result has expired": {func(p *plant) { p.results = nil }, "good a", ""},
		"two runs disagree": {
			func(p *plant) { *p = *newPlant(falseCall, decided("x", "1", "judged_bad")) },
			"bad x", "another image of the part is labelled bad: 1",
		},
		"a protected set has kept a withdrawn label": {
			func(p *plant) { p.results[0] = decided("a", "1", "false_call", "withdrawn") },
			"", "no operator's decision stands",
		},
		"the recipe has refused the image": {
			func(p *plant) {
				p.results[0] = decided("a", "1", "judged_good")
				p.results[0].Judgements[0].Source = inspection.SourceRule
			},
			"", "no operator's decision stands",
		},
		"an engineer has labelled a copy bad": {
			func(p *plant) { p.addFile("copy", inspection.TestDefect, "").Image.XXH128 = "bytes of a" },
			"", "labelled bad",
		},
		"the part is reserved": {
			func(p *plant) { p.addFile("test", inspection.TestGood, inspection.UseTesting).Serial = "1" },
			"", "reserved for testing: 1",
		},
		"a file shows a scrapped part": {
			func(p *plant) { p.addFile("scrapped", inspection.TestGood, inspection.UseTeaching) },
			"good a", "an operator has judged the part bad: scrapped",
		},
		"the decision is inherited": {func(p *plant) { p.items[minNewImages].Frame.Recipe = "older" }, "", ""},
	} {
		p := newPlant(falseCall)
		tc.change(p)
		images, notes := p.teach(t, wholeFrames, true)
		if describe(images) != tc.want || !strings.Contains(notes, tc.note) || (notes == "") != (tc.note == "") {
			t.Errorf("%s: got %q and the notes %q, want %q and %q", name, describe(images), notes, tc.want, tc.note)
		}
	}
}

func TestViewThatPassedIsNeitherGoodNorTheDefectOfAnother(t *testing.T) {
	passed := decided("b", "s", "judged_bad")
	passed.Judgements = []inspection.Judgement{{Verdict: inspection.Pass, Source: inspection.SourceModel}}
	if images, _ := newPlant(
		decided("a", "s", "judged_bad"),
		passed,
	).teach(t, wholeFrames, true); describe(
		images,
	) != "bad a" {
		t.Errorf("beside a called view: got %s", describe(images))
	}
	if images, _ := newPlant(passed).teach(t, wholeFrames, true); describe(images) != "bad b" {
		t.Errorf("alone: got %s", describe(images))
	}
}

func TestClassIsWhatOperatorsNamed(t *testing.T) {
	for names, want := range map[[2]string]string{
		{"crack", ""}:     "crack",
		{" crack", ""}:    "crack",
		{"anomaly", ""}:   "",
		{"crack", "dent"}: "",
		{"*", ""}:         "",
	} {
		r := decided("a", "", inspection.RealDefect, inspection.Escape)
		r.Judgements[0].Defects[0].Class = "the model's guess"
		r.Dispositions[0].Class = names[0]
		r.Dispositions[1].Class = names[1]
		if got, _ := newPlant(r).teach(t, wholeFrames, true); got[0].Class != want || !got[0].Bad {
			t.Errorf("%q: got %+v, want a defect of class %q", names, got, want)
		}
	}
}

const toolsText = `name: part
image: {size: [30, 10]}
regions:
  - {name: a, tool: screws, box: [0, 0, 10, 10]}
  - {name: b, tool: screws, box: [10, 0, 20, 10]}
  - {name: c, tool: seal, box: [20, 0, 30, 10]}
tools:
  screws: {model: seat, classes: {anomaly: {review_at: 0.6}}}
  seal: {model: ring, classes: {anomaly: {review_at: 0.7}}}
budget: 1s
fallback: REVIEW
`

func toolsRecipe(t *testing.T) *inspection.Recipe {
	t.Helper()
	r, err := recipe.Parse("part.yaml", []byte(toolsText), nil)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestDecisionTeachesOnlyTheRegionsThatItConcerns(t *testing.T) {
	spotCheck := decided("x", "", "judged_good")
	spotCheck.Judgements = []inspection.Judgement{{Verdict: inspection.Pass, Source: inspection.SourceModel}}
	for name, tc := range map[string]struct {
		result inspection.Result
		want   string
	}{
		"a false call":                {inRegion("b", "x", "", "false_call"), "good x/b"},
		"another tool's false call":   {inRegion("c", "x", "", "judged_good"), ""},
		"a spot check":                {spotCheck, "good x/a, good x/b"},
		"a confirmed defect":          {inRegion("b", "x", "", "real"), "bad x/b"},
		"another tool's defect":       {inRegion("c", "x", "", "real"), ""},
		"a part judged as a whole":    {inRegion("b", "x", "", "judged_bad"), ""},
		"a drawn box is placed later": {inRegion("b", "x", "", "escape"), "bad x/a, bad x/b"},
	} {
		images, notes := newPlant(tc.result).teach(t, toolsRecipe(t), true)
		if got := describe(images); got != tc.want || strings.Contains(notes, "does not concern") != (got == "") {
			t.Errorf("%s: got %q and the notes %q, want %q", name, got, notes, tc.want)
		}
	}
}
