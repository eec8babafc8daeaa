package learn

import (
	"testing"

	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/models"
)

func TestEngineersBadSampleStandsUntilAnOperatorJudgesItGood(t *testing.T) {
	sample := frame{Frame: worker.Frame{ID: "a"}, label: defective}
	base := models.Training{Images: []models.TrainingImage{sample.origin()}}
	for now, want := range map[label]int{undecided: 0, defective: 0, good: 1} {
		if got := newPlan(base, []frame{{Frame: sample.Frame, label: now}}).retracted; got != want {
			t.Errorf("label %d: got %d retracted, want %d", now, got, want)
		}
	}
}
