package models

import "testing"

func TestOnlyAClearGoldenDefectProvesVariants(t *testing.T) {
	type scores = map[string]float64
	for name, c := range map[string]struct {
		task   Task
		labels []string
		images []scores
		want   bool
	}{
		"no golden set":            {TaskDetect, []string{"dent"}, nil, false},
		"a good part":              {TaskDetect, []string{"dent"}, []scores{{}}, false},
		"a weak detection":         {TaskDetect, []string{"dent"}, []scores{{"dent": 0.3}, {}}, false},
		"within the tolerance":     {TaskDetect, []string{"dent"}, []scores{{"dent": 0.55}}, false},
		"a bad part":               {TaskDetect, []string{"dent"}, []scores{{"dent": 0.9}}, true},
		"a good part's screw":      {TaskDetect, []string{"screw", "dent"}, []scores{{"screw": 0.9}}, false},
		"a dent beside the screw":  {TaskDetect, []string{"screw", "dent"}, []scores{{"screw": 1}, {"screw": 1, "dent": 1}}, true},
		"the good class":           {TaskClassify, []string{"OK", "dent"}, []scores{{"OK": 0.9}}, false},
		"the other class":          {TaskClassify, []string{"OK", "dent"}, []scores{{"dent": 0.9}}, true},
		"an unfamiliar good class": {TaskClassify, []string{"flawless", "dent"}, []scores{{"flawless": 0.9}}, false},
	} {
		m := Manifest{Task: c.task, Labels: c.labels, Golden: Golden{Tolerance: Tolerance{Score: 0.1}}}
		for _, found := range c.images {
			var image GoldenImage
			for class, score := range found {
				image.Expect = append(image.Expect, GoldenCandidate{Class: class, Score: score})
			}
			m.Golden.Images = append(m.Golden.Images, image)
		}
		if got := m.CanProveVariants(); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
		if m.Training.Images = make([]TrainingImage, 1); !m.CanProveVariants() {
			t.Errorf("%s: a taught model loses its variants", name)
		}
	}
}
