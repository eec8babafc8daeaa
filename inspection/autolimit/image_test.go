package autolimit

import (
	"maps"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func lit(mean, contrast float64) *inspection.ImageFacts {
	return &inspection.ImageFacts{Width: 9, Height: 9, Mean: mean, Contrast: contrast}
}

func TestFirstImageLimits(t *testing.T) {
	for name, c := range map[string]struct {
		image *inspection.ImageFacts
		want  map[string]float64
	}{
		"a part on a belt": {lit(100, 20), map[string]float64{"min_mean": 65, "max_mean": 150}},
		// A part of the grey 20 covers 60 % of a background of 220, which is all that remains if the part is absent.
		"a backlit part": {lit(100, 98), map[string]float64{"min_mean": 65, "max_mean": 247}},
		"a bright image": {lit(220, 20), map[string]float64{"min_mean": 143, "max_mean": 255}},
		"no image":       {nil, nil},
	} {
		if got := FirstImageLimits(c.image); !maps.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestImageLimitsFromGoodImages(t *testing.T) {
	var parts []Part
	for _, mean := range []float64{100, 104, 96, 98, 50, 102, 101, 99, 97, 103} {
		parts = append(parts, Part{Readings: ImageReadings(lit(mean, 20))})
	}
	const limits = "image: {min_mean: 70, max_mean: 140"
	for text, want := range map[string][]Change{
		limits + ", proposed: {min_mean: 70, max_mean: 140}}": {{"min_mean", 62.4}, {"max_mean", 156}},
		limits + ", proposed: {min_mean: 70, max_mean: 150}}": {{"min_mean", 62.4}},
		limits + "}": nil,
		"name: none": nil,
	} {
		p := Propose([]Check{ImageCheck([]byte(text))}, parts)
		var got []Change
		for _, tool := range p.Tools {
			got = append(got, tool.Changes...)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
		if want != nil && (len(p.Outliers) != 1 || p.Outliers[0].Part != 4) {
			t.Errorf("%s: got the outliers %v, want the image with half the light", text, p.Outliers)
		}
	}
}
