package graph

import (
	"slices"
	"testing"
)

func TestOutliers(t *testing.T) {
	even := []float64{0.1, 0.1, 0.1, 0.1, 0.1, 0.15, 0.18}
	for name, c := range map[string]struct {
		robust     []float64
		embeddings []Embedding
		lastTwo    bool
	}{
		"precise parts":          {even, []Embedding{5: {0.05}, {0.05}}, false},
		"varied parts":           {even, []Embedding{{}, {0.2}, {-0.2}, {0.3}, {-0.3}, {0.4}, {-0.4}}, false},
		"nothing but background": {even, []Embedding{5: {0.7}, {0.7}}, true},
		"a shared defect":        {append(even[:5:5], 0.5, 0.5), make([]Embedding, 7), true},
	} {
		if got, want := Outliers(c.robust, c.embeddings), []bool{5: c.lastTwo, c.lastTwo}; !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
