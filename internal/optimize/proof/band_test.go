package proof

import (
	"math"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

func TestWhichChangesSetTheBand(t *testing.T) {
	r := recipeOf(t, detectorRecipe)
	for _, c := range []struct {
		name             string
		model            inspection.Observation
		float, candidate found
		want             float64
	}{
		{name: "a score falls", float: found{at("dent", 0.9, 10)}, candidate: found{at("dent", 0.7, 12)}, want: 0.2},
		{name: "a score rises", float: found{at("dent", 0.1, 10)}, candidate: found{at("dent", 0.3, 10)}, want: 0.2},
		{name: "a detection appears", candidate: found{at("dent", 0.31, 10)}, want: 0.3},
		{name: "a box moves", float: found{at("dent", 0.41, 10)}, candidate: found{at("dent", 0.41, 99)}, want: 0.4},
		{name: "an ignored class", float: found{at("dust", 0.9, 10)}},
		{
			name:  "suppression keeps another box",
			float: found{at("dent", 0.5, 10), at("dent", 0.4, 18)}, candidate: found{at("scratch", 0.5, 11)},
		},
		{
			name: "a classifier changes its class", model: inspection.Observation{Classifies: true}, want: 0.49,
			float: found{at("dent", 0.5, 10)}, candidate: found{at("scratch", 0.5, 10)},
		},
		{
			name: "an anomaly map loses a weak region", model: inspection.Observation{AnomalyLabels: []string{"dent"}},
			float: found{at("dent", 0.6, 10), at("dent", 0.4, 99)}, candidate: found{at("dent", 0.5, 10)}, want: 0.1,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			float := c.model
			float.Candidates = c.float
			candidate := c.model
			candidate.Candidates = c.candidate
			if got := r.largestChange(float, candidate, 0.01); math.Abs(got-c.want) > 1e-9 {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}

func TestSuppressionInsideTheGraphRaisesTheVisibleFloor(t *testing.T) {
	seen := answer{observation: inspection.Observation{Candidates: found{at("dent", 0.9, 10), at("dust", 0.26, 99)}}}
	all := []retrial{{recipe: recipeOf(t, detectorRecipe), candidate: seen}}
	for operator, want := range map[string]float64{"Relu": 0.01, "NonMaxSuppression": 0.26} {
		var g onnxtest.Graph
		g.Output("y", g.Op(operator, nil, g.Input("x", "float32", 1, 4)), 1, 4)
		b := bench{files: map[string][]byte{models.GraphFile: g.File(t)}}
		b.manifest.Output.ScoreFloor = 0.01
		if m, err := b.withVisibleFloor(all); err != nil || m.Output.ScoreFloor != want {
			t.Errorf("%s: got the floor %v and %v, want %v", operator, m.Output.ScoreFloor, err, want)
		}
	}
}
