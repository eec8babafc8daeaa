package session_test

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inference/session/sessiontest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/modelimport"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

// top1Model builds and imports a fake classifier that always outputs the given label and score. Its outputs have the
// layout that the LightlyTrain framework exports.
func top1Model(t *testing.T, label, score float32) *models.Model {
	t.Helper()
	var g onnxtest.Graph
	g.Input("images", "float32", 1, 3, 32, 32)
	g.Output("labels", g.Op("Reshape", nil, g.Floats(label), g.Ints(1, 1)), 1, 1)
	g.Output("scores", g.Op("Reshape", nil, g.Floats(score), g.Ints(1, 1)), 1, 1)
	return sessiontest.ModelOf(t, &g, proposed(t, &g, modelimport.Options{Labels: []string{"good", "scratch", "dent"}}))
}

func recipeWithRule(t *testing.T, rule string) *inspection.Recipe {
	t.Helper()
	text := "{name: r, model: m, budget: 1s, classes: {good: {ignore: true}, '*': {" + rule + "}}}"
	r, err := recipe.Parse("r.yaml", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestTop1ClassifierPassesOnlyPartsThatAreProbablyGood(t *testing.T) {
	for name, c := range map[string]struct {
		label, score float32
		want         inspection.Verdict
	}{
		"good":              {0, 0.9, inspection.Pass},
		"a dent":            {2, 0.9, inspection.Fail},
		"doubtfully good":   {0, 0.4, inspection.Review},
		"a doubtful defect": {1, 0.4, inspection.Review},
	} {
		answer := seeSpot(t, top1Model(t, c.label, c.score), 0, 0)
		got := recipeWithRule(t, "reject_at: 0.5").Judge(inspection.Observation{
			Completed:     true,
			Facts:         &inspection.ImageFacts{Width: 320, Height: 320},
			Candidates:    answer.Candidates,
			Distributions: [][]inspection.Candidate{answer.Distribution},
		})
		if got.Verdict != c.want {
			t.Errorf("%s: got %+v, want %v", name, got, c.want)
		}
	}
}

func TestTop1ClassifierRefusesLowThresholds(t *testing.T) {
	for rule, refused := range map[string]bool{
		"reject_at: 0.5":                 false,
		"reject_at: 0.49":                true,
		"review_at: 0.3, reject_at: 0.8": true,
	} {
		err := inference.CheckRecipe(recipeWithRule(t, rule), top1Model(t, 0, 1))
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "only its best label") {
			t.Errorf("%s: got %v, want a refusal: %t", rule, err, refused)
		}
	}
}

// A segmentation model from LightlyTrain has two outputs: "masks", with each pixel's class, and "logits". Assay must
// read "masks". With "logits", the test's defect would score only 0.51 instead of 1.
func TestLightlySegmenterIsReadByItsClassMap(t *testing.T) {
	var g onnxtest.Graph
	x := g.Input("images", "float32", 1, 3, 32, 32)
	classes := g.Op("ArgMax", onnxtest.Attributes{"axis": 1, "keepdims": 0}, x)
	g.Output("masks", g.Op("Cast", onnxtest.Attributes{"to": 1}, classes), 1, 32, 32)
	g.Output("logits", x, 1, 3, 32, 32)
	manifest := proposed(t, &g, modelimport.Options{Labels: []string{"scratch", "dent"}})
	m := sessiontest.ModelOf(t, &g, strings.Replace(manifest, "background: UNKNOWN", "background: 0", 1))
	if got := seeSpot(t, m, 10, 6).Candidates; len(got) != 1 || got[0].Class != "scratch" || got[0].Score != 1 {
		t.Errorf("got %+v, want one scratch with the score 1", got)
	}
}
