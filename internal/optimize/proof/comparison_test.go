package proof

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

const detectorRecipe = `{name: r, model: spots, budget: 1s, image: {size: [640, 640]}, classes: {
  scratch: {review_at: 0.3, reject_at: 0.6}, dent: {reject_at: 0.5, min_size_px: 20}, dust: {ignore: true}}}`

func recipeOf(t *testing.T, text string, labels ...string) *testedRecipe {
	t.Helper()
	r, err := newTestedRecipe(Recipe{Revision: revisionOf(t, text)}, spots, labels)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func at(class string, score, x float64) inspection.Candidate {
	return inspection.Candidate{Class: class, Score: score, Box: inspection.Box{X1: x, Y1: 100, X2: x + 20, Y2: 120}}
}

type found = []inspection.Candidate

// judged applies the recipe to a detector's answer, in a region with the name "all" if the recipe has tools.
func (r *testedRecipe) judged(a found) inspection.Judgement {
	o := inspection.Observation{Completed: true, Facts: &inspection.ImageFacts{Width: 640, Height: 640}, Candidates: a}
	o.Regions = map[string]inspection.Observation{"all": {Completed: true, Candidates: a}}
	ruling := r.Judge(o)
	return inspection.Judgement{Verdict: ruling.Verdict, Defects: ruling.Defects, Regions: ruling.Regions}
}

// compare returns the objection after one image that has not got a second look.
func (r *testedRecipe) compare(float, candidate found) inspection.Problem {
	c := comparison{recipe: r}
	c.add(&trial{Image: Image{Bad: true}, float: answer{Judgement: r.judged(float)}}, r.judged(candidate), minBand)
	return c.objection()
}

func TestWhichDefectsAreLost(t *testing.T) {
	r := recipeOf(t, detectorRecipe)
	shrunk := at("dent", 0.9, 10)
	shrunk.Box = inspection.Box{X1: 11, Y1: 101, X2: 29, Y2: 119}
	for name, c := range map[string]struct {
		float, candidate found
		isLost           bool
	}{
		"barely a defect":     {found{at("dent", 0.51, 10)}, found{at("dent", 0.44, 10)}, true},
		"FAIL becomes REVIEW": {found{at("scratch", 0.61, 10)}, found{at("scratch", 0.54, 10)}, true},
		"within the band, beside a clear defect": {
			found{at("dent", 0.9, 10), at("dent", 0.54, 200)}, found{at("dent", 0.9, 10), at("dent", 0.49, 200)}, false,
		},
		"barely FAIL, gone":    {found{at("scratch", 0.61, 10)}, nil, true},
		"now too small":        {found{at("dent", 0.9, 10)}, found{shrunk}, true},
		"another anchor wins":  {found{at("dent", 0.9, 10)}, found{at("dent", 0.89, 16), at("dent", 0.1, 10)}, false},
		"somewhere else":       {found{at("dent", 0.9, 10)}, found{at("dent", 0.9, 200)}, true},
		"another class":        {found{at("dent", 0.9, 10)}, found{at("scratch", 0.9, 10)}, true},
		"an ignored class":     {found{at("dent", 0.9, 10), at("dust", 0.9, 99)}, found{at("dent", 0.9, 10)}, false},
		"one of two far apart": {found{at("dent", 0.9, 10), at("dent", 0.6, 200)}, found{at("dent", 0.9, 10)}, true},
		"one of two that touch": {
			found{at("dent", 0.9, 10), at("dent", 0.6, 19)}, found{at("dent", 0.9, 10)}, true,
		},
		"the duplicate of an end-to-end head": {
			found{at("dent", 0.7, 10), at("dent", 0.6, 11)}, found{at("dent", 0.7, 11), at("dent", 0.2, 10)}, false,
		},
	} {
		if got := r.compare(c.float, c.candidate); (got.Code == "OPTIMIZE_LOSES_DEFECTS") != c.isLost {
			t.Errorf("%s: got %q", name, got.Text)
		}
	}
}

func TestRulesWithoutAThresholdAreComparedToo(t *testing.T) {
	counting := recipeOf(t, `{name: r, budget: 1s, image: {size: [640, 640]},
  tools: {screws: {model: spots, classes: {screw: {expect: 2}, dent: {reject_at: 0.5}}}},
  regions: [{name: all, tool: screws, box: [0, 0, 640, 640]}]}`, "screw", "dent")
	oneScrew := found{at("screw", 0.9, 10), at("dent", 0.9, 300)}
	if got := counting.compare(oneScrew, append(found{at("screw", 0.9, 99)}, oneScrew...)); got.IsZero() {
		t.Error("a missing screw is no longer found, and the dent hides that")
	}
	if got := counting.compare(oneScrew, oneScrew); !got.IsZero() || len(counting.classes) != 2 {
		t.Errorf("got %q and the classes %q", got.Text, counting.classes)
	}
	limited := recipeOf(t, `{name: r, model: spots, budget: 1s, classes: {dent: {review_at: 0.3, max_count: 1}}}`)
	if got := limited.compare(
		found{at("dent", 0.7, 10), at("dent", 0.6, 11)},
		found{at("dent", 0.7, 10)},
	); got.IsZero() {
		t.Error("max_count no longer fails the part")
	}
}

func TestShareOfStoppedImages(t *testing.T) {
	r := recipeOf(t, detectorRecipe)
	for stopped, want := range map[int]inspection.ProblemCode{1: "", 2: "OPTIMIZE_STOPS_GOOD"} {
		sum := comparison{recipe: r}
		for i := range 250 { // The last 150 images have calibrated the graph, so they cannot dilute the share.
			good := at("dent", 0.1, 10)
			if i < stopped {
				good.Score = 0.5
			}
			float := answer{Judgement: r.judged(nil)}
			sum.add(&trial{calibrates: i >= 100, float: float}, r.judged(found{good}), minBand)
		}
		if got := sum.objection(); got.Code != want || len(sum.wrongImages()) != stopped {
			t.Errorf("%d stopped: got %q and %d images, want %q", stopped, got.Text, len(sum.wrongImages()), want)
		}
	}
}

func TestTheOrderOfDetectionsDoesNotMatter(t *testing.T) {
	r := recipeOf(t, detectorRecipe)
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		var float found
		for range 1 + random.IntN(12) {
			float = append(
				float,
				at([]string{"dent", "scratch"}[random.IntN(2)], random.Float64(), 60*random.Float64()),
			)
		}
		shuffled := slices.Clone(float)
		random.Shuffle(len(shuffled), func(i, j int) { shuffled[i], shuffled[j] = shuffled[j], shuffled[i] })
		c := comparison{recipe: r}
		c.add(&trial{Image: Image{Bad: true}, float: answer{Judgement: r.judged(float)}}, r.judged(shuffled), 0)
		if len(c.losses) > 0 {
			t.Fatalf("%v differs from itself: %+v", float, c)
		}
	}
}

func TestMergedBlobsAreMatchedByTheirMasks(t *testing.T) {
	blob := func(from, to int, bits []bool) detection {
		d := detection{kind: defect}
		d.Box = inspection.Box{X1: float64(from), X2: float64(to), Y2: 1}
		d.Mask = inspection.EncodeMask(20, 1, from, 0, to-from, 1, bits)
		return d
	}
	small := []detection{blob(10, 11, []bool{true})}
	whole := slices.Repeat([]bool{true}, 20)
	if match(small, []detection{blob(0, 20, whole)})[0] == nil {
		t.Error("a blob that has merged with a larger one is lost")
	}
	if whole[10] = false; match(small, []detection{blob(0, 20, whole)})[0] != nil {
		t.Error("a blob is found in the box of another one")
	}
}

func TestCalibrationNeedsEachClassOnBothSides(t *testing.T) {
	for name, c := range map[string]struct {
		scratches, falseCalls int
		samePart              bool
		want                  inspection.ProblemCode
	}{
		"two images":              {scratches: 2},
		"no image":                {want: "OPTIMIZE_CLASS_MISSING"},
		"only on good parts":      {falseCalls: 5, want: "OPTIMIZE_CLASS_MISSING"},
		"one image":               {scratches: 1, want: "OPTIMIZE_CLASS_UNCALIBRATED"},
		"two images of same part": {scratches: 2, samePart: true, want: "OPTIMIZE_CLASS_UNCALIBRATED"},
	} {
		r := recipeOf(t, detectorRecipe, "scratch", "dent", "dust")
		add := func(count int, im Image, a found) {
			for range count {
				r.add(&trial{Image: im, digest: fmt.Sprint(len(r.trials)), float: answer{Judgement: r.judged(a)}})
			}
		}
		add(1, Image{Bad: true}, found{at("dent", 0.55, 10)})
		add(30, Image{Bad: true}, found{at("dent", 0.9, 10)})
		add(
			c.scratches,
			Image{Bad: true, Part: map[bool]string{true: "S1"}[c.samePart]},
			found{at("scratch", 0.9, 10)},
		)
		add(c.falseCalls, Image{}, found{at("scratch", 0.9, 10)})
		add(30, Image{}, nil)
		images, problem := chooseCalibration([]*testedRecipe{r})
		if problem.Code != c.want || images != len(r.calibrationTrials()) || (images == 0) == (c.want == "") {
			t.Errorf("%s: got %d images and %q, want %q", name, images, problem.Text, c.want)
		}
		if r.trials[0].calibrates {
			t.Errorf("%s: the faintest defect is not compared", name)
		}
	}
}

func TestNarrowKeepsOnlyTheChecksThatTheModelAffects(t *testing.T) {
	r := recipeOf(t, `{name: r, budget: 1s, image: {size: [640, 640]},
  tools: {finder: {model: spots, classes: {"*": {ignore: true}}},
    surface: {model: other, classes: {"*": {reject_at: 0.5}}}, face: {model: third, classes: {"*": {reject_at: 0.5}}}},
  regions: [{name: all, tool: finder, box: [0, 0, 640, 640]}, {name: face, tool: face, box: [0, 0, 64, 64]},
    {name: nuts, tool: surface, each: {of: all, max: 9, classes: [nut]}}]}`, "nut", "dust")
	if got := r.ModelTools(); !slices.Equal(got, []string{"finder", "surface"}) ||
		!slices.Equal(r.classes, []string{"nut"}) {
		t.Errorf("got the tools %q and the classes %q", got, r.classes)
	}
	withObjects := func(objects ...inspection.ObjectResult) inspection.Judgement {
		return inspection.Judgement{
			Verdict: inspection.Pass,
			Regions: []inspection.RegionResult{{Name: "nuts", Objects: objects}},
		}
	}
	c := comparison{recipe: r}
	nut := inspection.ObjectResult{FinderClass: "nut", FinderScore: 0.8, Box: at("", 0, 10).Box}
	float := answer{Judgement: withObjects(nut)}
	if c.add(&trial{float: float}, withObjects(nut), minBand); len(c.losses) > 0 {
		t.Errorf("got %v for the same object", c.losses)
	}
	if c.add(&trial{float: float}, withObjects(), minBand); len(c.losses) == 0 {
		t.Error("an object is no longer inspected, and that is no loss")
	}
}
