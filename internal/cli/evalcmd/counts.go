package evalcmd

import (
	"fmt"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/eval"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// countMetrics says in how many images a taught count agrees with the labels, whatever number its recipe expects.
type countMetrics struct {
	Images       int `json:"images"`
	RightClasses int `json:"right_for_each_class"`
	RightTotal   int `json:"right_total"`

	labelled map[int]map[string]int // labelled has the number of objects, by image and class.
}

// newCountMetrics returns nil unless the recipe has a taught count.
func newCountMetrics(r *inspection.Recipe, truths []eval.Truth) *countMetrics {
	if !slices.ContainsFunc(r.ModelTools(), func(tool string) bool { return r.Tool(tool).Detector.LearnsParts() }) {
		return nil
	}
	m := &countMetrics{labelled: map[int]map[string]int{}}
	for _, t := range truths {
		if m.labelled[t.Image] == nil {
			m.labelled[t.Image] = map[string]int{}
		}
		if !t.Crowd {
			m.labelled[t.Image][t.Class]++
		}
	}
	return m
}

// add compares the boxes of one image with its labels. The receiver may be nil, and so may the judgement.
func (m *countMetrics) add(image int, boxes []eval.Detection, j *assayv1.Judgement) {
	if m == nil {
		return
	}
	if m.Images++; j == nil {
		return
	}
	found := map[string]int{}
	surplus := 0
	for _, b := range boxes {
		if b.Called {
			found[b.Class]++
			surplus++
		}
	}
	for _, n := range m.labelled[image] {
		surplus -= n
	}
	if surplus == 0 {
		m.RightTotal++
	}
	if maps.Equal(found, m.labelled[image]) {
		m.RightClasses++
	}
}

func (m *countMetrics) String() string {
	return fmt.Sprintf("Of %d images, %d have as many boxes as labels in each class, and %d have as many in total.",
		m.Images, m.RightClasses, m.RightTotal)
}
