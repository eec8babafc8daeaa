package inspection_test

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestAnomalyModelFindsItsGoodAppearanceOnlyBelowItsThreshold(t *testing.T) {
	r := &inspection.Recipe{
		Classes: map[string]inspection.ClassRule{
			"seated":  {Ignore: true, Expect: &inspection.Count{Min: 1, Max: 1}, PresentAt: 0.8},
			"anomaly": {Ignore: true},
		},
	}
	for score, want := range map[float64]inspection.Verdict{
		0:    inspection.Pass,
		0.45: inspection.Pass,
		0.49: inspection.Fail,
		0.6:  inspection.Fail,
		1:    inspection.Fail,
	} {
		o := inspection.Observation{
			Completed:     true,
			Facts:         &inspection.ImageFacts{Width: 10, Height: 10},
			Candidates:    []inspection.Candidate{{Class: "anomaly", Score: score, Box: inspection.Box{X2: 5, Y2: 5}}},
			AnomalyLabels: []string{"anomaly"},
		}
		if got := r.Judge(o); got.Verdict != want {
			t.Errorf("anomaly score %g: got %s (%s), want %s", score, got.Verdict, got.Detail, want)
		}
		o.AnomalyLabels = nil
		if got := r.Judge(o); got.Verdict != inspection.Fail {
			t.Errorf("another kind of model that names no screw: got %s, want FAIL", got.Verdict)
		}
	}
}
