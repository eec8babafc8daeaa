package thresholds

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

func TestHeldOutScoresReplaceThoseOfTheirObjects(t *testing.T) {
	const text = `{name: r, budget: 1s, image: {size: any},
tools: {find: {model: d, classes: {"*": {ignore: true}}}, check: {model: m, classes: {dent: {reject_at: 0.5}}}},
regions: [{name: belt, tool: find, box: [0, 0, 100, 100]}, {name: part, tool: check, each: {of: belt, max: 3}}]}`
	dent := func(object int, score float64) inspection.Defect {
		box := inspection.Box{X1: 20 * float64(object), Y1: 10, X2: 20*float64(object) + 5, Y2: 15}
		return inspection.Defect{Tool: "check", Region: "part", Class: "dent", Object: object, Score: score, Box: box}
	}
	j := inspection.Judgement{
		Verdict: inspection.Pass,
		Source:  inspection.SourceModel,
		Facts:   &inspection.ImageFacts{Width: 100, Height: 100, Mean: 100},
		Regions: []inspection.RegionResult{{Name: "belt", Tool: "find"}, {Name: "part", Tool: "check"}},
		Defects: []inspection.Defect{dent(1, 0.7), dent(2, 0.4)},
	}
	scorer := NewScorer(must(recipe.Parse("", []byte(text), nil)))
	for want, heldOut := range map[float64][]inspection.Defect{
		0.7: nil,
		0.4: {dent(1, 0.1)},
		0.3: {dent(1, 0.3), dent(2, 0.2)},
	} {
		if got := scorer.Score("", j, heldOut).Score; got != want {
			t.Errorf("with %v: got the score %g, want %g", heldOut, got, want)
		}
	}
}
