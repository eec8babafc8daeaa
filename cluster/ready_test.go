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

func TestReadyNeverDeniesWhatItHas(t *testing.T) {
	var r Ready
	if r.Has(pair(0)) || r.Has(inspection.Job{}) {
		t.Error("the empty set has something")
	}
	for n, mistakes := range map[int]int{50: 10, 200: 200, 2000: 10000} {
		for i := range n {
			r.Add(pair(i).Recipe.Digest, pair(i).Model.Digest)
		}
		wrong := 0
		for i := range 10000 {
			if has := r.Has(pair(i)); i < n && !has {
				t.Fatalf("pair %d of %d is denied", i, n)
			} else if i >= n && has {
				wrong++
			}
		}
		if wrong > mistakes {
			t.Errorf("%d pairs: %d others are claimed, want at most %d", n, wrong, mistakes)
		}
		r = Ready{}
	}
}
