package collection

import (
	"maps"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/teach"
)

func TestTeachingFitsTheImageLimits(t *testing.T) {
	const (
		surface  = "name: a\nmodel: a\nbudget: 1s\nclasses: {\"*\": {reject_at: 0.5}}\n"
		defects  = surface + "detector: defects\n"
		proposed = "image: {size: any, min_mean: 40, max_mean: 120, proposed: {min_mean: 40, max_mean: 120}}\n"
	)
	type numbers = map[string]float64
	with := func(more numbers) numbers {
		all := numbers{"min_mean": 65, "max_mean": 150, "min_contrast": 24, "min_sharpness": 30, "sharpness_scale": 2}
		maps.Copy(all, more)
		return all
	}
	for name, c := range map[string]struct {
		text    string
		isFirst bool
		want    numbers
	}{
		"a first detector gets every limit":  {defects + "image:\n  size: any\n", true, with(numbers{"max_sharpness": 400})},
		"so does a recipe without a section": {surface, true, with(nil)},
		"a first version replaces proposals": {surface + proposed, true, with(nil)},
		"a later version only widens them":   {defects + proposed, false, numbers{"min_mean": 40, "max_mean": 150}},
		"a typed limit stays":                {surface + "image: {max_mean: 99}\n", true, with(numbers{"max_mean": 99})},
		"unless it refuses a detector's own image": {
			defects + "image: {min_mean: 90, max_mean: 99}\n", false, numbers{"min_mean": 90, "max_mean": 150},
		},
		"other views get no limits from one": {surface + "views: [top, side]\n", true, numbers{}},
	} {
		r, err := recipe.Parse("", []byte(c.text), nil)
		if err != nil {
			t.Fatal(err)
		}
		frame := inspection.ImageFacts{
			Width:          64,
			Height:         64,
			Mean:           100,
			Contrast:       48,
			Sharpness:      100,
			SharpnessScale: 2,
		}
		made := &teach.Taught{Frames: []inspection.ImageFacts{frame}}
		made.Recipe.YAML = []byte(c.text)
		fitImageLimits(made, r, "", c.isFirst)
		if r, err = recipe.Parse("", made.Recipe.YAML, nil); err != nil {
			t.Fatal(err)
		}
		if got := r.Image.NumbersByKey(); !maps.Equal(got, c.want) || len(r.UnsizedViews()) > 0 {
			t.Errorf("%s: got\n%s%q\nwant %v, and a size", name, made.Recipe.YAML, made.Notes, c.want)
		}
	}
}
