package models_test

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/models"
)

// Earlier versions of Assay refuse an unknown key, and must still load a new model during a rolling upgrade.
func TestHeldOutScoresAreWrittenAsComments(t *testing.T) {
	images := []models.TrainingImage{{File: "a.png", HeldOutScore: 0.25}, {File: "b.png", HeldOutScore: 0.5}}
	text, err := models.WithTraining(nil, models.Training{Images: images})
	if err != nil || strings.Count(string(text), "#+ held_out_score: 0.") != len(images) {
		t.Errorf("got %s, %v; want a comment for each image", text, err)
	}
}
