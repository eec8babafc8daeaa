package collection

import (
	"testing"

	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/models"
)

func TestTeachingAgainStatesTheScaleOfAStoredSharpnessLimit(t *testing.T) {
	const whole = "model: m\nclasses: {a: {reject_at: 0.5}}\n"
	const tools = "regions: [{name: r, tool: t, box: [0, 0, 9, 9]}]\ntools: {t: {model: m, classes: {a: {reject_at: 0.5}}}}\n"
	for name, c := range map[string]struct {
		limits, checks string
		decode         models.Decode
		want           int
	}{
		"taught from large JPEGs": {"min_sharpness: 22", whole, models.DecodeScaled, 2},
		"taught from PNGs":        {"min_sharpness: 22", whole, models.DecodeFull, 1},
		"a model of a region":     {"min_sharpness: 22", tools, models.DecodeScaled, 1},
		"a stated scale":          {"min_sharpness: 22, sharpness_scale: 4", whole, models.DecodeScaled, 4},
	} {
		made := teach.Taught{Items: []string{"first"}}
		made.Recipe.YAML = []byte("name: part\nbudget: 1s\nimage: {size: [768, 768], " + c.limits + "}\n" + c.checks)
		r, err := recipe.Parse(name, made.Recipe.YAML, nil)
		if err != nil {
			t.Fatal(err)
		}
		input := graph.InputOf(graph.Size{Width: 256, Height: 256}, c.decode)
		input.Sources = []models.Source{models.SourceFrame}
		input.Mean, input.Std, input.Scale = []float64{0, 0, 0}, []float64{1, 1, 1}, 1
		base := &models.Model{Manifest: models.Manifest{Inputs: []models.Input{input}}}
		if err := (Deps{}).stateSharpnessScale(t.Context(), &made, r, base); err != nil {
			t.Fatal(name, err)
		}
		r, err = recipe.Parse(name, made.Recipe.YAML, nil)
		if err != nil || r.Image.SharpnessScale != c.want || *r.Image.MinSharpness != 22 {
			t.Errorf("%s: got %v and\n%s\nwant the same limit at scale %d", name, err, made.Recipe.YAML, c.want)
		}
	}
}
