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

func TestEvaluatedModelIsTakenOnceAndOnlyByItsRequest(t *testing.T) {
	var state teaching
	state.keep("a", worker.Trained{Hidden: 1})
	if got, matches := state.take("a"); !matches || got.Hidden != 1 {
		t.Errorf("got %v and %t, want the evaluated model", got, matches)
	}
	if _, matches := state.take("a"); matches {
		t.Error("got the model twice")
	}
	state.keep("a", worker.Trained{})
	if _, matches := state.take("b"); matches {
		t.Error("got the model of another request")
	}
}
