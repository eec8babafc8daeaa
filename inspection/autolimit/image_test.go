package autolimit

import (
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func lit(mean, contrast float64) *inspection.ImageFacts {
	return &inspection.ImageFacts{Width: 9, Height: 9, Mean: mean, Contrast: contrast, Sharpness: 500}
}

func TestImageLimitsFromGoodImages(t *testing.T) {
	var parts []Part
	for _, mean := range []float64{100, 104, 96, 98, 50, 102, 101, 99, 97, 103} {
		parts = append(parts, Part{Readings: ImageReadings(lit(mean, 20))})
	}
	for _, c := range []struct {
		needs    inspection.ImageNeeds
		marked   []string
		want     []Change
		outliers int
	}{
		{inspection.ImageNeeds{}, []string{"min_mean", "max_mean"}, []Change{{"min_mean", 62.4}, {"max_mean", 156}}, 1},
		{inspection.ImageNeeds{}, []string{"min_sharpness"}, []Change{{"min_sharpness", 200}}, 1},
		{inspection.ImageNeeds{IsLoose: true}, []string{"min_mean"}, []Change{{"min_mean", 19.5}}, 0},
		{inspection.ImageNeeds{}, nil, nil, 0},
	} {
		p := Propose([]Check{ImageCheck(c.needs, c.marked)}, parts)
		var got []Change
		for _, tool := range p.Tools {
			got = append(got, tool.Changes...)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%q: got %v, want %v", c.marked, got, c.want)
		}
		if len(p.Outliers) != c.outliers || c.outliers > 0 && p.Outliers[0].Part != 4 {
			t.Errorf("%q: got the outliers %v, want %d with half the light", c.marked, p.Outliers, c.outliers)
		}
	}
}
