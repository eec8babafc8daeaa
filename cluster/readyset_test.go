package cluster

import (
	"fmt"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func pair(i int) inspection.Job {
	return inspection.Job{
		Recipe: &inspection.Recipe{Digest: fmt.Sprint("recipe", i)},
		Model:  inspection.ModelRef{Digest: fmt.Sprint("model", i%7)},
	}
}

func TestReadySetHasNoFalseNegatives(t *testing.T) {
	var r ReadySet
	if r.Has(pair(0)) || r.Has(inspection.Job{}) {
		t.Error("the empty set has something")
	}
	for n, maxFalsePositives := range map[int]int{50: 10, 200: 200, 2000: 10000} {
		for i := range n {
			r.Add(pair(i).Recipe.Digest, pair(i).Model.Digest)
		}
		falsePositives := 0
		for i := range 10000 {
			if states := r.Has(pair(i)); i < n && !states {
				t.Fatalf("pair %d of %d is denied", i, n)
			} else if i >= n && states {
				falsePositives++
			}
		}
		if falsePositives > maxFalsePositives {
			t.Errorf("%d pairs: %d others are claimed, want at most %d", n, falsePositives, maxFalsePositives)
		}
		r = ReadySet{}
	}
}
